package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// This file starts the servers with which --peers compares Parlor.

// launch writes configuration files, starts the processes of a server, and waits until ready returns
// nil. It returns s with Pids and Stop.
func (s *Server) launch(ctx context.Context, files map[string]string, ready func() error, commands ...[]string) (*Server, error) {
	for path, content := range files {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			return nil, err
		}
	}
	var all []*nodes.Process
	s.Stop = func() { stop(all...) }
	for _, args := range commands {
		p, err := nodes.Start(nodes.Command(context.Background(), args[0], args[1:]...))
		if err != nil {
			s.Stop()
			return nil, err
		}
		all = append(all, p)
	}
	if err := all[0].Eventually(ctx, "is ready", ready); err != nil {
		s.Stop()
		return nil, err
	}
	s.Pids = pidsOf(all...)
	return s, nil
}

// nginxConfig lets Nchan use all resources, and turns off what it does not need: access logs and
// chunks. Nchan keeps as many messages per room as Parlor.
const nginxConfig = `load_module MODULE;
daemon off; pid DIR/pid; error_log stderr error; USER
worker_processes CPUS; worker_rlimit_nofile FILES;
events { worker_connections FILES; }
http {
	access_log off; keepalive_requests 1000000000; nchan_shared_memory_size 512M;
	client_body_temp_path DIR/b; proxy_temp_path DIR/p; fastcgi_temp_path DIR/f; uwsgi_temp_path DIR/u; scgi_temp_path DIR/s;
	server {
		listen ADDRESS backlog=4096;
		chunked_transfer_encoding off;
		location = /publish {
			nchan_publisher; nchan_channel_id $arg_room; nchan_message_buffer_length 10; nchan_message_timeout 1h;
		}
		location = /subscribe {
			nchan_subscriber eventsource; nchan_channel_id $arg_room; nchan_subscriber_first_message newest;
		}
	}
}
`

// findNchan returns nginx with the Nchan module, at the paths of Debian's packages.
func findNchan() (Peer, error) {
	nginx, err := exec.LookPath("/usr/sbin/nginx")
	modules, _ := filepath.Glob("/usr/*/nginx/modules/ngx_nchan_module.so")
	if err != nil || len(modules) == 0 {
		return Peer{}, errors.New("nginx with Nchan is left out: it needs Debian's packages nginx and libnginx-mod-nchan")
	}
	return Peer{Name: "nchan", Start: func(ctx context.Context, dir string) (*Server, error) {
		address, err := freeAddress("127.0.0.1")
		if err != nil {
			return nil, err
		}
		user := ""
		if os.Geteuid() == 0 {
			user = "user root;"
		}
		config := strings.NewReplacer("MODULE", modules[0], "DIR", dir, "USER", user, "CPUS", strconv.Itoa(runtime.NumCPU()),
			"FILES", strconv.Itoa(min(maxFiles(), 1<<20)), "ADDRESS", address).Replace(nginxConfig)
		file := filepath.Join(dir, "nginx.conf")
		listens := func() error {
			conn, err := net.Dial("tcp", address)
			if err == nil {
				return conn.Close()
			}
			return err
		}
		s := &Server{
			Streams: "http://" + address + "/subscribe?room={room}", Publish: []string{"http://" + address + "/publish?room={room}"},
			Unordered: true, // its ids are times
		}
		if _, err := s.launch(ctx, map[string]string{file: config}, listens, []string{nginx, "-e", "stderr", "-p", dir, "-c", file}); err != nil {
			return nil, err
		}
		master, err := s.Pids()
		s.Pids = func() ([]int, error) { return children(master[0]) } // only the workers serve
		return s, err
	}}, nil
}

// natsConfig makes a server call fsync before it acknowledges a message, as Parlor does.
const natsConfig = `server_name: %s, listen: %q
jetstream { store_dir: %q, sync_interval: always }
cluster { name: bench, listen: %q, routes: [ %s ] }
`

// findNATS returns a cluster of three NATS servers with JetStream. All rooms are subjects of one
// stream, and each server stores it on disk.
func findNATS() (Peer, error) {
	program, err := exec.LookPath("nats-server")
	if err != nil {
		return Peer{}, errors.New("NATS is left out: it needs nats-server, which make bench-peers installs")
	}
	return Peer{Name: "nats", Start: func(ctx context.Context, dir string) (*Server, error) {
		var clients, routes, publish []string
		for range clusterNodes {
			client, err1 := freeAddress("127.0.0.1")
			route, err2 := freeAddress("127.0.0.1")
			if err := errors.Join(err1, err2); err != nil {
				return nil, err
			}
			clients, routes, publish = append(clients, client), append(routes, route), append(publish, natsScheme+client+"/bench.{room}")
		}
		files := make(map[string]string)
		var commands [][]string
		for i := range clusterNodes {
			data := filepath.Join(dir, fmt.Sprintf("n%d", i+1))
			files[data+".conf"] = fmt.Sprintf(natsConfig, filepath.Base(data), clients[i], data, routes[i], natsScheme+strings.Join(routes, ", "+natsScheme))
			commands = append(commands, []string{program, "-c", data + ".conf"})
		}
		stream := fmt.Sprintf(`{"name":"bench","subjects":["bench.>"],"storage":"file","num_replicas":%d}`, clusterNodes)
		createStream := func() error {
			// The servers do not answer this request while they have no leader.
			c := natsSender{connection: connection{timeout: time.Second}}
			defer c.close()
			return c.send(natsScheme+clients[0]+"/$JS.API.STREAM.CREATE.bench", []byte(stream))
		}
		return (&Server{Publish: publish}).launch(ctx, files, createStream, commands...)
	}}, nil
}

// caddyConfig stores streams in files. The server calls fsync before it answers an append.
const caddyConfig = `{
	admin %s
	persist_config off
	auto_https off
	storage file_system %q
	log {
		level ERROR
	}
}
http://%s {
	route /v1/stream/* {
		durable_streams {
			data_dir %q
		}
	}
}
`

// findDurableCaddy returns the server of the protocol's makers for production.
func findDurableCaddy() (Peer, error) {
	program, err := exec.LookPath("durable-streams-server")
	if err != nil {
		return Peer{}, errors.New("the protocol's Caddy server is left out: it needs durable-streams-server, which make bench-peers installs")
	}
	return Peer{Name: "caddy", Start: func(ctx context.Context, dir string) (*Server, error) {
		address, err1 := freeAddress("127.0.0.1")
		admin, err2 := freeAddress("127.0.0.1")
		if err := errors.Join(err1, err2); err != nil {
			return nil, err
		}
		file := filepath.Join(dir, "Caddyfile")
		config := fmt.Sprintf(caddyConfig, admin, filepath.Join(dir, "caddy"), address, filepath.Join(dir, "data"))
		s := &Server{Admin: "http://" + admin}
		return s.launchDurable(ctx, address, map[string]string{file: config}, program, "run", "--adapter", "caddyfile", "--config", file)
	}}, nil
}

// nodeScript starts the server of the package whose folder is the first argument. It calls
// fdatasync before it answers an append.
const nodeScript = `const [, folder, port, dataDir] = process.argv;
const { DurableStreamTestServer } = require(folder);
new DurableStreamTestServer({ port: Number(port), host: "127.0.0.1", dataDir }).start();`

// findDurableNode returns the protocol's reference server. Its package is in a folder of the PATH.
func findDurableNode() (Peer, error) {
	node, err := exec.LookPath("node")
	folder := ""
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		module := filepath.Join(dir, "node_modules", "@durable-streams", "server")
		if _, err := os.Stat(module); err == nil && folder == "" {
			folder = module
		}
	}
	if err != nil || folder == "" {
		return Peer{}, errors.New("the protocol's Node server is left out: it needs Node.js and the package @durable-streams/server, which make bench-peers installs")
	}
	return Peer{Name: "node", Start: func(ctx context.Context, dir string) (*Server, error) {
		address, err := freeAddress("127.0.0.1")
		if err != nil {
			return nil, err
		}
		port := address[len("127.0.0.1:"):]
		return new(Server).launchDurable(ctx, address, nil, node, "-e", nodeScript, folder, port, filepath.Join(dir, "data"))
	}}, nil
}

// launchDurable is launch for a server of Durable Streams.
func (s *Server) launchDurable(ctx context.Context, address string, files map[string]string, command ...string) (*Server, error) {
	s.useDurableStreams("http://" + address)
	return s.launch(ctx, files, func() error { return s.createRoom(ctx, "first") }, command)
}
