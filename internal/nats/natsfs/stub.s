// This file is intentionally empty. An assembly file lets the package declare
// functions without a body, as go:linkname requires.
