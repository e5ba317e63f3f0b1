package evaluate

import "time"

const LevelTime = 40 * time.Second
