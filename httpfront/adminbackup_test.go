package httpfront_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/httpfront"
)

// backupOf configures a server whose backup is the output of write.
func backupOf(write func(context.Context, io.Writer) error) func(*httpfront.Config) {
	return func(c *httpfront.Config) { c.Backup = write }
}

func wholeBackup(_ context.Context, w io.Writer) error {
	_, err := io.WriteString(w, "all rooms")
	return err
}

// getBackup requests a backup from an admin address, and returns the status and the body.
func getBackup(t *testing.T, addr, token string) (status int, body string, err error) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/backup", nil)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	all, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(all), err
}

// TestBackupNeedsRights checks that a backup requires all rights for all kinds of rooms.
func TestBackupNeedsRights(t *testing.T) {
	s := newSigner(t)
	guarded, _ := start(t, &fakeRooms{}, s.guard, backupOf(wholeBackup))
	open, _ := start(t, &fakeRooms{}, backupOf(wholeBackup))
	without, _ := start(t, &fakeRooms{})
	all := []string{"*"}
	for name, tc := range map[string]struct {
		server *httpfront.Server
		token  string
		want   int
	}{
		"no tokens":                {open, "", 200},
		"nobody":                   {guarded, "", 401},
		"a token of no use":        {guarded, "eyJ.e30.x", 401},
		"a listener":               {guarded, s.token(grants(claimSet{"subscribe": []string{"mine"}})), 403},
		"a listener to all":        {guarded, s.token(grants(claimSet{"subscribe": all})), 403},
		"a listener to all kinds":  {guarded, s.token(grants(claimSet{"subscribe": all, "kinds": all})), 403},
		"a publisher to all kinds": {guarded, s.token(grants(claimSet{"publish": all, "kinds": all})), 403},
		"all rights of two kinds":  {guarded, s.token(grants(claimSet{"subscribe": all, "publish": all, "kinds": []string{"room", "durable.stream"}})), 403},
		"an operator":              {guarded, s.token(grants(everything())), 200},
		"a server without one":     {without, "", 404},
	} {
		status, body, err := getBackup(t, startAdmin(t, tc.server, nil), tc.token)
		if status != tc.want || err != nil || (body == "all rooms") != (tc.want == 200) {
			t.Errorf("%s: %d %q, error %v, want %d", name, status, body, err, tc.want)
		}
	}
}

// TestBackupThatFails checks that the client notices an incomplete backup.
func TestBackupThatFails(t *testing.T) {
	srv, _ := start(t, &fakeRooms{}, backupOf(func(ctx context.Context, w io.Writer) error {
		return errors.Join(wholeBackup(ctx, w), errors.New("a table is damaged"))
	}))
	if _, body, err := getBackup(t, startAdmin(t, srv, nil), ""); err == nil {
		t.Errorf("got %q and no error", body)
	}
}

// TestBackupsTakeTurns checks that there is only one backup at a time, and that it ends with the
// server.
func TestBackupsTakeTurns(t *testing.T) {
	axes.OnlyOver(t, axes.Plain)
	begun, ended := make(chan struct{}), make(chan error, 1)
	srv, _ := start(t, &fakeRooms{}, backupOf(func(ctx context.Context, _ io.Writer) error {
		close(begun)
		<-ctx.Done()
		ended <- ctx.Err()
		return ctx.Err()
	}))
	t.Cleanup(func() { // after the admin server was shut down, which waits for requests
		if err := <-ended; err == nil {
			t.Error("the backup was not cancelled")
		}
	})
	addr := startAdmin(t, srv, nil)
	conn := dial(t, addr)
	if _, err := io.WriteString(conn, "GET /backup HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	<-begun
	if status, body, _ := getBackup(t, addr, ""); status != 503 {
		t.Errorf("a second backup: %d %s, want 503", status, body)
	}
}

// TestBackupThatIsRefused checks that the client gets the reason.
func TestBackupThatIsRefused(t *testing.T) {
	srv, _ := start(t, &fakeRooms{}, backupOf(func(ctx context.Context, _ io.Writer) error {
		return httpfront.RefuseBackup("The span is " + httpfront.BackupSpan(ctx).String() + ".")
	}))
	status, body, err := getBackup(t, startAdmin(t, srv, nil), "")
	if status != 503 || err != nil || !strings.Contains(body, `"stale_node","message":"The span is 1h0m0s."`) {
		t.Errorf("got %d %s, error %v", status, body, err)
	}
}
