package e2e_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// plainProxy is a proxy with a minimal configuration, which contains little more than the address
// of the server. In file and args, DIR stands for a directory, PORT for the port of the proxy, and
// UPSTREAM for the port of the server.
type plainProxy struct {
	program, from string // from is the Debian package of the program
	file          string
	args          string
}

var plainProxies = map[string]plainProxy{
	"nginx": {"nginx", "nginx", `daemon off; master_process off; pid DIR/pid; error_log stderr; events {}
http {
	access_log off; client_body_temp_path DIR/b; proxy_temp_path DIR/p; fastcgi_temp_path DIR/f; uwsgi_temp_path DIR/u; scgi_temp_path DIR/s;
	server { listen 127.0.0.1:PORT; location / { proxy_pass http://127.0.0.1:UPSTREAM; } }
}`, "-e stderr -c DIR/file"},
	"nginx that keeps connections": {"nginx", "nginx", `daemon off; master_process off; pid DIR/pid; error_log stderr; events {}
http {
	access_log off; client_body_temp_path DIR/b; proxy_temp_path DIR/p; fastcgi_temp_path DIR/f; uwsgi_temp_path DIR/u; scgi_temp_path DIR/s;
	server { listen 127.0.0.1:PORT; location / { proxy_http_version 1.1; proxy_set_header Connection ""; proxy_pass http://127.0.0.1:UPSTREAM; } }
}`, "-e stderr -c DIR/file"},
	"HAProxy": {"haproxy", "haproxy", `defaults
	mode http
	timeout connect 5s
	timeout client 1m
	timeout server 1m
listen all
	bind 127.0.0.1:PORT
	server one 127.0.0.1:UPSTREAM
`, "-db -f DIR/file"},
	"Apache": {"apache2", "apache2", `ServerRoot DIR
ServerName localhost
PidFile DIR/pid
DefaultRuntimeDir DIR
Mutex file:DIR default
ErrorLog DIR/log
User www-data
Group www-data
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
Listen 127.0.0.1:PORT
ProxyPass / http://127.0.0.1:UPSTREAM/
`, "-X -f DIR/file"},
	"Varnish": {"varnishd", "varnish", `vcl 4.1;
backend default { .host = "127.0.0.1"; .port = "UPSTREAM"; }
`, "-F -n DIR/varnish -a 127.0.0.1:PORT -f DIR/file -s malloc,32m"},
	"Squid that merges equal requests": {"squid", "squid", `http_port 127.0.0.1:PORT accel defaultsite=localhost
cache_peer 127.0.0.1 parent UPSTREAM 0 no-query originserver
http_access allow all
collapsed_forwarding on
pid_filename none
access_log none
cache_log DIR/log
coredump_dir DIR
pinger_enable off
shutdown_lifetime 0 seconds
`, "-N -f DIR/file"},
	"lighttpd that does not wait for the end": {"lighttpd", "lighttpd", `server.modules = ("mod_proxy")
server.document-root = "DIR"
server.bind = "127.0.0.1"
server.port = PORT
server.stream-response-body = 1
proxy.server = ("" => (("host" => "127.0.0.1", "port" => UPSTREAM)))
`, "-D -f DIR/file"},
}

// start starts the proxy in front of a server and returns the address of the proxy.
func (p plainProxy) start(t *testing.T, s *nodetest.Node) (addr string) {
	t.Helper()
	program := proctest.LookPath(t, p.program, p.from)
	dir, err := os.MkdirTemp("", "proxy") // other users can open it, unlike t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	port := ports.Take(t)
	_, upstream, _ := strings.Cut(s.Public, ":")
	fill := strings.NewReplacer("DIR", dir, "PORT", strconv.Itoa(port), "UPSTREAM", upstream)
	if err := errors.Join(os.Chmod(dir, 0o777), os.WriteFile(filepath.Join(dir, "file"), []byte(fill.Replace(p.file)), 0o644)); err != nil {
		t.Fatal(err)
	}
	cmd := proctest.Command(t, program, strings.Fields(fill.Replace(p.args))...)
	cmd.Dir = dir
	proctest.StartListening(t, "tcp", ports.Local(port), cmd)
	return ports.Local(port)
}

// TestPlainProxies checks that each proxy passes on every event at once, and gives each client its
// own stream. Clients must also notice when the server dies or stops, by an incomplete body,
// because many of them reconnect only then.
func TestPlainProxies(t *testing.T) {
	t.Parallel()
	for name, p := range plainProxies {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			proxy := nodetest.At(t, name, p.start(t, s))
			var sent []nodetest.Receipt
			for _, end := range []struct {
				how string
				by  func()
			}{{"dies", func() { s.Kill() }}, {"stops", func() { s.End() }}} {
				st := proxy.Open("/connect?room=a&replay=0")
				if e := st.Event(); string(e.Data) != nodetest.Greeting {
					t.Fatalf("the stream begins with %s, want the greeting", e.Data)
				}
				for range 5 {
					r := proxy.Publish("a", `{"before":"the server `+end.how+`"}`)
					st.Want(r)
					sent = append(sent, r)
				}
				checkSeparateStreams(t, proxy, sent)
				end.by()
				if err := readUntilBroken(st); err != nil {
					t.Errorf("the server %s: %v", end.how, err)
				}
				s.Run()
			}
		})
	}
}

// checkSeparateStreams opens several streams at the same time, each with another last id, and checks that
// each gets its own messages.
func checkSeparateStreams(t *testing.T, proxy *nodetest.Node, sent []nodetest.Receipt) {
	t.Helper()
	var back []*nodetest.Stream
	for _, r := range sent[:len(sent)-1] {
		back = append(back, proxy.Open("/connect?room=a", nodetest.LastEventID(r.ID)))
	}
	for i, st := range back {
		st.Want(sent[i+1:]...)
		st.Close()
	}
}

// readUntilBroken reads until the end of the stream. It returns an error if the body was complete.
func readUntilBroken(st *nodetest.Stream) error {
	for {
		switch _, err := st.TryEvent(); {
		case err == nil:
		case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
			return nil
		default:
			return errors.Join(errors.New("the body does not break off"), err)
		}
	}
}
