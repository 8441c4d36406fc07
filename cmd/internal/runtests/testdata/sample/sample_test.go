// Package sample has tests that end in every way.
package sample

import (
	"os"
	"testing"
)

func TestPasses(*testing.T)          {}
func TestFails(t *testing.T)         { t.Run("sum", wrongSum) }
func TestTwice(t *testing.T)         { t.Run("sum", wrongSum); t.Error("the parent, too") }
func TestExits(*testing.T)           { os.Exit(3) }
func TestLacks(t *testing.T)         { t.Log("looking"); t.Skip("nginx is missing") }
func TestOnlyElsewhere(t *testing.T) { t.Skip("does not apply: this is not Plan 9") }

func wrongSum(t *testing.T) { t.Error("got 1, want 2") }
