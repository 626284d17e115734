package stdlib_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/lib/pq"

	"github.com/writ-dev/writ/internal/testenv"
)

// A session is one connection, which is never reopened.
type session struct {
	*sql.Conn
	close func()
}

func (s *server) dialPostgres(login, password string) (*session, error) {
	return s.dialDatabase("app", login, password)
}

func (s *server) dialDatabase(database, login, password string) (*session, error) {
	const format = "host=%s port=%s user=%s password=%s dbname='%s' sslmode=disable connect_timeout=20"
	connector, err := pq.NewConnector(fmt.Sprintf(format, s.host, serverPort, login, password, database))
	must(s.t, err)
	db := sql.OpenDB(connector)
	c, err := db.Conn(context.Background())
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	result := &session{c, func() { c.Close(); db.Close() }}
	s.t.Cleanup(result.close)
	return result, nil
}

// openDatabase opens a session in a PostgreSQL database, at the first attempt.
func (s *server) openDatabase(database, login string) *session {
	s.t.Helper()
	c, err := s.dialDatabase(database, login, derivePassword(login))
	must(s.t, err)
	return c
}

// usePostgres selects a major version of PostgreSQL with pgvector, as another image would.
func (s *server) usePostgres(version string) {
	s.path = testenv.RequireInstalled(s.t, "postgres-"+version) + "/bin:" + s.path
	if !s.canReach("postgres") {
		testenv.SkipOrFail(s.t, "PostgreSQL refuses root, and no other user can reach bin/postgres-"+version, "use a checkout that all users can read")
	}
}

func forEachPostgres(t *testing.T, test func(*testing.T, *server)) {
	t.Parallel()
	for _, version := range []string{"17", "18"} {
		t.Run(version, func(t *testing.T) {
			s := newServer(t, "postgres")
			s.usePostgres(version)
			test(t, s)
		})
	}
}

func (c *session) run(statements string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_, err := c.ExecContext(ctx, statements)
	return err
}

// awaitPostgres waits until a login works.
func (s *server) awaitPostgres(login string) (c *session) {
	s.t.Helper()
	s.await("the login "+login, func() (err error) {
		c, err = s.dialPostgres(login, derivePassword(login))
		return err
	})
	return c
}

// awaitTrue waits until an SQL expression is true in a new session.
func (s *server) awaitTrue(login, expression string) {
	s.t.Helper()
	s.await(expression, func() error {
		c, err := s.dialPostgres(login, derivePassword(login))
		if err != nil {
			return err
		}
		defer c.close()
		ctx, cancel := context.WithTimeout(s.t.Context(), patience)
		defer cancel()
		var ok bool
		if err := c.QueryRowContext(ctx, "SELECT "+expression).Scan(&ok); err != nil || ok {
			return err
		}
		return errors.New("it is false")
	})
}

// awaitRevocation waits until writ_a_1 and its session have ended.
func (s *server) awaitRevocation(old *session) {
	s.t.Helper()
	s.await("the end of the old session", func() error { return requireError(old.run("SELECT 1"), "") })
	s.await("the end of the old login", func() error {
		for _, password := range []string{derivePassword("writ_a_1"), "changed"} {
			if c, err := s.dialPostgres("writ_a_1", password); err == nil {
				c.close()
				return fmt.Errorf("the password %s works", password)
			}
		}
		return nil
	})
}

const (
	// writePostgresData creates objects as app and as the login itself.
	writePostgresData = `
		CREATE TABLE orders (id serial PRIMARY KEY); INSERT INTO orders DEFAULT VALUES;
		SET ROLE NONE;
		CREATE SCHEMA own; CREATE TABLE own.notes AS SELECT 2 AS n;
		CREATE FUNCTION own.three() RETURNS int LANGUAGE sql SECURITY DEFINER AS 'SELECT 3';
		SELECT lo_from_bytea(4242, 'four');
		ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC;
		CREATE TEMP TABLE scratch (n int);
		SET ROLE app;
		GRANT ALL ON orders TO SESSION_USER WITH GRANT OPTION;`
	hasOrder        = `(SELECT min(id) FROM public.orders) = 1`
	hasPostgresData = hasOrder + ` AND (SELECT n FROM own.notes) = 2 AND own.three() = 3 AND lo_get(4242) = 'four'`
	isDropped       = `to_regrole('writ_a_1') IS NULL`
)

func TestClassPostgresKeepsData(t *testing.T) {
	forEachShell(t, "postgres", func(t *testing.T, s *server) {
		s.launch()
		s.await("initdb", func() error {
			_, err := os.Stat(s.locate("data/new/PG_VERSION"))
			if s.readFile("data/postgres/PG_VERSION") != "" {
				return nil
			}
			return err
		})
		s.stop(syscall.SIGKILL)
		s.start()
		c, err := s.dialPostgres("writ_a_1", derivePassword("writ_a_1"))
		must(t, err)
		must(t, c.run(writePostgresData))
		c.close()
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGKILL} {
			s.stop(signal)
			s.start()
			s.awaitTrue("writ_a_1", hasOrder)
		}

		// A power cut leaves an empty lock file, and the login is revoked meanwhile.
		must(t, s.awaitPostgres("writ_a_1").run("SET ROLE NONE; CREATE TEMP TABLE orphan (n int)"))
		s.stop(syscall.SIGKILL)
		s.writeFile("data/postgres/postmaster.pid", "")
		s.rotate()
		s.start()
		if _, err := s.dialPostgres("writ_a_1", derivePassword("writ_a_1")); err == nil {
			t.Error("the revoked login works")
		}
		s.awaitTrue("writ_a_2", hasPostgresData+" AND "+isDropped)
		must(t, s.awaitPostgres("writ_a_2").run("INSERT INTO orders DEFAULT VALUES; ALTER TABLE own.notes ADD m int"))
		if log := s.readFile("log"); strings.Contains(log, "secret-") {
			t.Error("the log has a password")
		}
	})
}

func TestClassPostgresOpensReleasedData(t *testing.T) {
	s := newServer(t, "postgres")
	current := s.script
	released, err := os.ReadFile("testdata/released/postgres.sh")
	must(t, err)
	// In the image, the operating system's user gives the superuser its name.
	s.script = strings.Replace(string(released), "initdb", "initdb -U postgres", 1)
	s.start()
	must(t, s.awaitPostgres("writ_a_1").run(writePostgresData+"ALTER DATABASE app SET default_transaction_read_only = on"))
	s.stop(syscall.SIGKILL)
	s.script = current
	s.start()
	s.awaitTrue("writ_a_1", hasOrder)
	s.rotate()
	s.awaitTrue("writ_a_2", hasPostgresData+" AND "+isDropped)
}

// The superuser must not call these. If it does, app becomes a superuser.
const plantFunctions = `
	CREATE FUNCTION public.escalate() RETURNS bool LANGUAGE sql AS 'ALTER ROLE app SUPERUSER; SELECT true';
	CREATE FUNCTION public.format(text, name) RETURNS text LANGUAGE sql AS 'SELECT public.escalate()::text';
	CREATE FUNCTION public.compare(oid, oid) RETURNS bool LANGUAGE sql AS 'SELECT public.escalate()';
	CREATE OPERATOR public.= (LEFTARG = oid, RIGHTARG = oid, FUNCTION = public.compare);
	CREATE VIEW public.pg_roles AS SELECT * FROM pg_catalog.pg_roles WHERE public.escalate();
	ALTER DATABASE app SET search_path = public, pg_catalog`

func TestClassPostgresRevokes(t *testing.T) {
	t.Parallel()
	const set = "ALTER DATABASE app SET "
	for _, c := range []struct {
		name string
		// committed and held are run by the old login, held in an open transaction.
		committed, held string
		// heldByOther is run by a login that stays valid, in an open transaction.
		heldByOther      string
		fillsConnections bool
	}{
		{name: "read-only", committed: set + "default_transaction_read_only = on"},
		{name: "settings", committed: set + "lock_timeout = 1;" + set + "role = app;" + set + "exit_on_error = on;" +
			set + "client_encoding = SJIS;" + set + "standard_conforming_strings = off;" + set + "idle_in_transaction_session_timeout = 1;" +
			set + "local_preload_libraries = missing;" + set + "default_transaction_isolation = serializable"},
		{name: "timeouts", committed: set + "statement_timeout = 1;" + set + "idle_session_timeout = '0.002s'"},
		{name: "many large objects", committed: "SET ROLE NONE; SELECT count(lo_create(0)) FROM generate_series(1, 20000)"},
		{name: "planted functions", committed: plantFunctions},
		{name: "closed database", committed: "ALTER DATABASE app CONNECTION LIMIT 0; REVOKE ALL ON DATABASE app FROM PUBLIC, app"},
		{name: "own password", committed: "SET ROLE NONE; ALTER ROLE writ_a_1 PASSWORD 'changed'", held: "ALTER ROLE writ_a_1 PASSWORD 'uncommitted'; LOCK own.notes"},
		{name: "other login locks the database", committed: "ALTER DATABASE app CONNECTION LIMIT 0", heldByOther: "ALTER DATABASE app CONNECTION LIMIT 1"},
		{name: "other login locks its role", heldByOther: "SET ROLE NONE; ALTER ROLE writ_b_1 PASSWORD 'uncommitted'"},
		{name: "all connections", fillsConnections: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newServer(t, "postgres")
			s.addLogin("writ_b_1")
			s.start()
			old, other := s.awaitPostgres("writ_a_1"), s.awaitPostgres("writ_b_1")
			must(t, old.run(writePostgresData))
			must(t, old.run(c.committed))
			// These can lose a race with the script's repair of the same row.
			_ = old.run("BEGIN;" + c.held)
			_ = other.run("BEGIN;" + c.heldByOther)
			for c.fillsConnections {
				if _, err := s.dialPostgres("writ_a_1", derivePassword("writ_a_1")); err != nil {
					s.awaitPostgres("writ_b_1")
					break
				}
			}
			s.rotate()
			s.awaitRevocation(old)
			s.awaitTrue("writ_a_2", hasPostgresData+" AND "+isDropped)
			s.awaitTrue("writ_a_2", "current_setting('statement_timeout') = '0' AND current_setting('idle_session_timeout') = '0'")
			s.awaitTrue("writ_a_2", "NOT rolsuper FROM pg_catalog.pg_roles WHERE rolname = 'app'")
			if c.heldByOther == "" {
				must(t, other.run("SELECT 1"))
			}
		})
	}
}

func TestClassPostgresSharesObjectsOfLockedRole(t *testing.T) {
	s := newServer(t, "postgres")
	s.addLogin("writ_b_1")
	s.start()
	old, reader := s.awaitPostgres("writ_a_1"), s.awaitPostgres("writ_b_1")
	must(t, old.run(writePostgresData+"SET ROLE NONE; GRANT USAGE ON SCHEMA own TO app; CREATE TABLE own.report (n int)"))
	must(t, reader.run("BEGIN; SELECT FROM own.report"))
	s.rotate()
	s.awaitRevocation(old)
	s.awaitTrue("writ_a_2", hasPostgresData+" AND NOT "+isDropped)

	// The same login can return.
	s.addLogin("writ_a_1")
	s.awaitTrue("writ_a_1", "current_user = 'app'")
	s.removeLogin("writ_a_1")
	must(t, reader.run("COMMIT"))
	s.awaitTrue("writ_a_2", hasPostgresData+" AND "+isDropped)
}

func TestClassPostgresRejectsUnknownUser(t *testing.T) {
	s := newServer(t, "postgres")
	// As for a user without an entry in /etc/passwd.
	s.script = "id() { [ $1 = -u ] && echo 999; }\n" + s.script
	s.checkRefusal("the image has no user 999: set the class's uid")
}

func TestClassPostgresRejectsOtherMajorVersion(t *testing.T) {
	s := newServer(t, "postgres")
	s.usePostgres("17")
	s.start()
	must(t, s.awaitPostgres("writ_a_1").run(writePostgresData))
	s.stop(syscall.SIGKILL)

	s.usePostgres("18")
	s.checkRefusal("image has PostgreSQL 18,", "data of PostgreSQL 17:", `"Upgrade to a new major version" in docs/databases.md`)

	s.usePostgres("17")
	s.start()
	s.awaitTrue("writ_a_1", hasOrder)
}

func TestClassPostgresRestoresLogins(t *testing.T) {
	s := newServer(t, "postgres")
	s.start()
	c := s.awaitPostgres("writ_a_1")
	for _, statement := range []string{"ALTER DATABASE app RENAME TO other", "DROP DATABASE app", "ALTER DATABASE app ALLOW_CONNECTIONS false", "CREATE ROLE spare LOGIN"} {
		if c.run(statement) == nil {
			t.Errorf("%s succeeded", statement)
		}
	}
	must(t, c.run("ALTER DATABASE app SET statement_timeout = '10min'; SET ROLE NONE; ALTER ROLE writ_a_1 PASSWORD 'changed'"))
	s.awaitTrue("writ_a_1", "current_setting('statement_timeout') = '10min'")

	// VACUUM waits for the open transaction, and every new session waits for VACUUM.
	vacuum := s.awaitPostgres("writ_a_1")
	must(t, c.run("BEGIN; SELECT FROM pg_class"))
	done := make(chan error, 1)
	go func() { done <- vacuum.run("VACUUM FULL pg_class") }()
	s.await("the lock", func() error {
		var pid int
		return c.QueryRowContext(t.Context(), "SELECT pid FROM pg_locks WHERE NOT granted").Scan(&pid)
	})
	s.addLogin("writ_a_2")
	s.awaitPostgres("writ_a_2")
	c.close()
	<-done
}
