package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// adminFlags are the flags of a command that asks the admin address of one node about the whole
// cluster.
type adminFlags struct {
	*cli.FlagSet
	admin, tokenFile string
}

func newAdminFlags(name, synopsis, about string) *adminFlags {
	fs := &adminFlags{FlagSet: cli.NewFlagSet(name, synopsis, about)}
	fs.StringVar(&fs.admin, "admin", defaultAdmin, "`URL`: admin address of the server, or of any one node of a cluster")
	fs.StringVar(&fs.tokenFile, "token-file", "", "`FILE`: file with a token as for parlor backup, if the server needs tokens (default: "+
		serve.TokenVariable+" if that is set, else none)")
	return fs
}

// client returns a client of the admin address, with the token.
func (fs *adminFlags) client(p process) (*client.Client, error) {
	c, err := newClient(fs.admin)
	if err != nil {
		return nil, cli.Usagef("--admin: %v", err)
	}
	return c, useTokenFile(c, fs.tokenFile, p)
}

// send sends a request, and waits for the answer however long it takes. The caller closes the body.
func (fs *adminFlags) send(ctx context.Context, method, target string, p process) (io.ReadCloser, error) {
	c, err := fs.client(p)
	if err != nil {
		return nil, err
	}
	c.HTTP.Transport.(transport).ResponseHeaderTimeout = 0
	req, err := http.NewRequestWithContext(ctx, method, target, nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.Do(req)
	switch refused, ok := errors.AsType[*client.Error](err); {
	case ok && refused.Status == http.StatusNotFound:
		return nil, fmt.Errorf("%s has no %s: --admin must be the admin address of a server that is as new as this program", address(c), req.URL.Path)
	case ok || ctx.Err() != nil && err != nil:
		return nil, plainError(c, err)
	case err != nil:
		return nil, fmt.Errorf("%w; --admin must be the admin address of the server", plainError(c, err))
	}
	return resp.Body, nil
}
