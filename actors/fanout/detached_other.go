//go:build !linux

package fanout

// detached supports no connection on this system, so every stream is portable.
type detached struct{}

func (*detached) open(Config) ([]*loop, error) { return nil, nil }
func (*detached) add(*Stream, Spec) bool       { return false }
func (*detached) close()                       {}
