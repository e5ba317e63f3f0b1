package natsfs

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestNewSlots(t *testing.T) {
	for _, n := range []int{-1, 0, MinSlots - 1, MaxSlots + 1} {
		if _, err := NewSlots(n); err == nil {
			t.Errorf("%d slots were made", n)
		}
	}
	for _, n := range []int{MinSlots, DefaultSlots, MaxSlots} {
		s, err := NewSlots(n)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(SlotWaits{Slots: n}, s.Waits()); diff != "" {
			t.Error(diff)
		}
	}
}

func TestWriteTermVote(t *testing.T) {
	s, err := NewSlots(MinSlots)
	if err != nil {
		t.Fatal(err)
	}
	dir, v := t.TempDir(), Voter(7, "S1Nunr6R")
	for _, want := range [][]byte{v.NewTerm, v.Vote} {
		if err := s.WriteTermVote(dir, want); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(dir, "tav.idx"))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	if len(v.NewTerm) != 8 || binary.LittleEndian.Uint64(v.NewTerm) != 7 {
		t.Errorf("a new term is %x", v.NewTerm)
	}
	if len(v.Vote) != 8+PeerIDLen || string(v.Vote[8:]) != "S1Nunr6R" {
		t.Errorf("a vote is %q", v.Vote)
	}
	names, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(names) != 1 {
		t.Errorf("left in the directory: %q, %v", names, err)
	}
	if err := s.WriteTermVote(filepath.Join(dir, "none"), v.Vote); err == nil {
		t.Error("a write into a directory that is not there succeeded")
	}
}

func TestSlotsWait(t *testing.T) {
	s, err := NewSlots(MinSlots)
	if err != nil {
		t.Fatal(err)
	}
	contend(t, s)
	if got := s.Waits(); got.Waits == 0 || got.MaxWait <= 0 || got.MaxWait > got.Wait {
		t.Errorf("after contended writes: %+v", got)
	}
}
