package stdlib_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gomodule/redigo/redis"
)

// redisAOF has the writes before the first rewrite.
const redisAOF = "data/appendonlydir/appendonly.aof.1.incr.aof"

func (s *server) dialRedis(login, password string) (redis.Conn, error) {
	c, err := redis.Dial("tcp", net.JoinHostPort(s.host, serverPort), redis.DialUsername(login), redis.DialPassword(password), redis.DialReadTimeout(patience))
	if err == nil {
		s.t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// awaitRedis waits until a login works.
func (s *server) awaitRedis(login string) (c redis.Conn) {
	s.t.Helper()
	s.await("the login "+login, func() (err error) {
		if c, err = s.dialRedis(login, derivePassword(login)); err != nil {
			return err
		}
		if _, err = c.Do("DBSIZE"); err != nil {
			c.Close()
		}
		return err
	})
	return c
}

// dialRedisAdmin logs in as the script does.
func (s *server) dialRedisAdmin() redis.Conn {
	match := regexp.MustCompile(`user (\w+) on >(\w+)`).FindStringSubmatch(s.readFile("tmp/users.acl"))
	c, err := s.dialRedis(match[1], match[2])
	must(s.t, err)
	return c
}

// sendRedis sends a command whose arguments are separated by "|".
func sendRedis(t *testing.T, c redis.Conn, command string) {
	t.Helper()
	words := strings.Split(command, "|")
	must(t, c.Send(words[0], redis.Args{}.AddFlat(words[1:])...))
	must(t, c.Flush())
}

// runRedis returns the reply to the last command, as text.
func runRedis(t *testing.T, c redis.Conn, commands ...string) (text string) {
	t.Helper()
	for _, command := range commands {
		sendRedis(t, c, command)
		reply, err := c.Receive()
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		text = regexp.MustCompile(`%!s\(int64=(\d+)\)`).ReplaceAllString(fmt.Sprintf("%s", reply), "$1")
	}
	return text
}

// writeRedisData also wrote testdata/released/redis, so it must not change.
func writeRedisData(t *testing.T, c redis.Conn) {
	runRedis(t, c,
		"SET|plain|1", "MULTI", "SET|tx1|2", "INCRBY|tx2|3", "PUBLISH|news|x", "EXEC",
		"EVAL|redis.call('set', KEYS[1], 4) redis.call('set', KEYS[2], 5)|2|lua1|lua2",
		"FUNCTION|LOAD|#!lua name=lib\nredis.register_function('both', function(k) redis.call('set', k[1], 6) return redis.call('incrby', k[2], 7) end)",
		"FCALL|both|2|fn1|fn2",
		"XADD|jobs|1-1|n|1", "XADD|jobs|2-1|n|2", "XADD|jobs|3-1|n|3", "XGROUP|CREATE|jobs|workers|0",
		"XREADGROUP|GROUP|workers|w1|COUNT|2|STREAMS|jobs|>", "XACK|jobs|workers|1-1",
		"RPUSH|queue|a|b", "BLMOVE|queue|taken|LEFT|RIGHT|0",
		"MULTI", "SET|lease|x|PXAT|9000000000000", "SET|expired|x|PX|1", "EXEC",
		"MULTI", "SELECT|3", "HSET|other|k|v", "SELECT|0", "EXEC",
	)
}

func checkRedisData(t *testing.T, c redis.Conn) {
	t.Helper()
	for _, read := range []struct{ command, want string }{
		{"MGET|plain|tx1|tx2|lua1|lua2|fn1|fn2", "[1 2 3 4 5 6 7]"},
		{"XPENDING|jobs|workers", "[1 2-1 2-1 [[w1 1]]]"},
		{"XLEN|jobs", "3"},
		{"LRANGE|taken|0|-1", "[a]"},
		{"PEXPIRETIME|lease", "9000000000000"},
		{"EXISTS|expired", "0"},
		{"DEL|scratch", ""},
		{"FCALL|both|2|scratch|scratch", "13"},
		{"EVAL|redis.call('select', 3) return redis.call('hget', 'other', 'k')|0", "v"},
	} {
		if got := runRedis(t, c, read.command); read.want != "" && got != read.want {
			t.Fatalf("%s = %s, want %s", read.command, got, read.want)
		}
	}
}

func TestClassRedisKeepsData(t *testing.T) {
	forEachShell(t, "redis", func(t *testing.T, s *server) {
		s.start()
		writeRedisData(t, s.awaitRedis("writ_a_1"))
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			s.stop(signal)
			s.start()
			checkRedisData(t, s.awaitRedis("writ_a_1"))
		}

		// A crash has cut a transaction short.
		s.stop(syscall.SIGKILL)
		s.writeFile(redisAOF, s.readFile(redisAOF)+"*1\r\n$5\r\nMULTI\r\n*2\r\n$3\r\nDEL\r\n$5\r\nplain\r\n*2\r\n$3\r\nDE")
		s.start()
		checkRedisData(t, s.awaitRedis("writ_a_1"))

		runRedis(t, s.dialRedisAdmin(), "BGREWRITEAOF")
		s.await("the rewrite", func() error {
			_, err := os.Stat(s.locate(redisAOF))
			return requireError(err, "no such file")
		})
		s.rotate()
		checkRedisData(t, s.awaitRedis("writ_a_2"))
		s.stop(syscall.SIGKILL)
		s.start()
		checkRedisData(t, s.awaitRedis("writ_a_2"))
	})
}

func TestClassRedisLoadsReleasedData(t *testing.T) {
	s := newServer(t, "redis")
	must(t, os.CopyFS(s.locate("data"), os.DirFS("testdata/released/redis")))
	s.start()
	checkRedisData(t, s.awaitRedis("writ_a_1"))
}

func TestClassRedisIsReadyOnlyAfterLoading(t *testing.T) {
	s := newServer(t, "redis")
	s.start()
	s.stop(syscall.SIGTERM)
	s.writeFile(redisAOF, strings.Repeat("*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n", 20000))
	s.script = strings.Replace(s.script, "--appendonly yes", "--appendonly yes --key-load-delay 200", 1)
	s.start()
	c, err := s.dialRedis("writ_a_1", derivePassword("writ_a_1"))
	must(t, err)
	if got := runRedis(t, c, "GET|n"); got != "20000" {
		t.Errorf("n = %s, want 20000", got)
	}
}

func TestClassRedisRestrictsConsumers(t *testing.T) {
	s := newServer(t, "redis")
	s.start()
	admin := s.dialRedisAdmin()
	if got := runRedis(t, admin, "CONFIG|GET|appendfsync"); got != "[appendfsync always]" {
		t.Errorf("got %s, want a sync before every reply", got)
	}
	if got := runRedis(t, admin, "ACL|GETUSER|default"); !strings.Contains(got, "passwords []") || strings.Contains(got, "nopass") {
		t.Errorf("the default user can log in: %s", got)
	}
	anonymous, err := s.dialRedis("", "")
	must(t, err)
	_, err = anonymous.Do("PING")
	must(t, requireError(err, "NOAUTH"))
	c := s.awaitRedis("writ_a_1")
	for _, command := range []string{
		"CONFIG|SET|appendonly|no", "ACL|SETUSER|spare|on", "CLIENT|PAUSE|1", "CLIENT|KILL|USER|writ", "REPLICAOF|NO|ONE", "SCRIPT|DEBUG|YES", "SHUTDOWN",
	} {
		sendRedis(t, c, command)
		_, err := c.Receive()
		if err := requireError(err, "NOPERM"); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
}

func TestClassRedisRevokes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, command          string
		fillsClients, restarts bool
	}{
		{name: "subscriber", command: "SUBSCRIBE|news"},
		{name: "blocked on a list", command: "BLPOP|empty|0"},
		{name: "blocked on a stream", command: "XREAD|BLOCK|0|STREAMS|jobs|$"},
		{name: "open transaction", command: "MULTI"},
		{name: "endless script", command: "EVAL|while true do end|0", restarts: true},
		{name: "endless script that wrote", command: "EVAL|redis.call('del', 'plain') while true do end|0", restarts: true},
		{name: "all connections", command: "PING", fillsClients: true, restarts: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newServer(t, "redis")
			s.addLogin("writ_b_1")
			s.start()
			old, bystander := s.awaitRedis("writ_a_1"), s.awaitRedis("writ_b_1")
			writeRedisData(t, old)
			for c.fillsClients {
				if _, err := s.dialRedis("writ_a_1", derivePassword("writ_a_1")); err != nil {
					break
				}
			}
			sendRedis(t, old, c.command)
			s.rotate()
			var err error
			for err == nil {
				_, err = old.Receive()
			}
			if errors.Is(err, os.ErrDeadlineExceeded) {
				t.Fatal("the revoked login's session continues")
			}
			checkRedisData(t, s.awaitRedis("writ_a_2"))
			s.await("the revocation", func() error {
				_, err := s.dialRedis("writ_a_1", derivePassword("writ_a_1"))
				return requireError(err, "WRONGPASS")
			})
			// An overloaded machine can cause a restart too.
			if !c.restarts && !strings.Contains(s.readFile("log"), "restarting Redis") {
				runRedis(t, bystander, "PING")
			}
		})
	}
}
