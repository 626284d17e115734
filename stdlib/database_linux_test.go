package stdlib_test

import (
	"encoding/json"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/lib/pq"
)

// runDjangoTests makes Django create, migrate and drop a test database, and run statements in it.
func (s *server) runDjangoTests(backend, statements string) {
	s.t.Helper()
	settings, err := json.Marshal(map[string]string{
		"ENGINE":   "django.db.backends." + backend,
		"HOST":     s.host,
		"PORT":     serverPort,
		"NAME":     "app",
		"USER":     "writ_a_1",
		"PASSWORD": derivePassword("writ_a_1"),
	})
	must(s.t, err)

	output := runProgram(s.t, exec.Command("/usr/bin/python3", "testdata/django/run.py", string(settings), statements))
	if !strings.Contains(output, "Ran 1 test") {
		s.t.Errorf("Django ran no test:\n%s", output)
	}
}

func TestClassPostgresRunsDjangoTests(t *testing.T) {
	forEachPostgres(t, func(t *testing.T, s *server) {
		s.params["extensions"] = "vector"
		s.restartWith("createDatabases", "true")

		s.runDjangoTests("postgresql", writeVectors)
		s.awaitTrue("writ_a_1", "NOT EXISTS (SELECT FROM pg_database WHERE datname = 'test_app')")
	})
}

func (s *server) checkDatabasesClosed(login string, databases ...string) {
	s.t.Helper()
	for _, database := range databases {
		_, err := s.dialDatabase(database, login, derivePassword(login))
		if err := requireError(err, "pg_hba.conf"); err != nil {
			s.t.Errorf("database %s: %v", database, err)
		}
	}
}

func TestClassPostgresCreatesDatabases(t *testing.T) {
	const name = "dbname=other \"$x\"\n`y`"
	quoted := pq.QuoteIdentifier(name)

	forEachPostgres(t, func(t *testing.T, s *server) {
		s.start()
		must(t, requireError(s.awaitPostgres("writ_a_1").run("CREATE DATABASE other"), "permission denied"))

		s.restartWith("createDatabases", "true")
		s.checkDatabasesClosed("writ_a_1", "writ_admin", "template0", "template1")
		c := s.openDatabase("postgres", "writ_a_1")
		must(t, requireError(c.run("CREATE TABLE notes ()"), "permission denied"))
		must(t, requireError(c.run("DROP DATABASE writ_admin"), "must be owner"))
		must(t, c.run("CREATE DATABASE "+quoted))
		must(t, c.run("GRANT ALL ON DATABASE app TO writ_a_1; ALTER DATABASE app ALLOW_CONNECTIONS false"))

		old := s.openDatabase(name, "writ_a_1")
		must(t, old.run(writePostgresData+strings.Replace(plantFunctions, "DATABASE app", "DATABASE "+quoted, 1)))
		s.rotate()
		s.awaitRevocation(old)
		s.awaitTrue("writ_a_2", isDropped+" AND "+isOrdinary)

		s.restartWith("createDatabases", "false")
		must(t, requireError(s.awaitPostgres("writ_a_2").run("CREATE DATABASE other"), "permission denied"))
		s.checkDatabasesClosed("writ_a_2", name, "postgres", "writ_admin")

		s.restartWith("createDatabases", "true")
		must(t, s.openDatabase(name, "writ_a_2").checkTrue(hasPostgresData))
	})
}

func TestClassPostgresRotatesWithoutDatabaseApp(t *testing.T) {
	s := newServer(t, "postgres")
	s.restartWith("createDatabases", "true")
	old := s.openDatabase("postgres", "writ_a_1")
	must(t, old.run("DROP DATABASE app"))

	s.rotate()
	s.await("the rotation", func() error {
		c, err := s.dialDatabase("postgres", "writ_a_2", derivePassword("writ_a_2"))
		if err != nil {
			return err
		}
		defer c.close()
		return c.checkTrue(isDropped)
	})

	s.restartWith("createDatabases", "false")
	must(t, s.openDatabase("app", "writ_a_2").run(writePostgresData))
}

func TestClassMySQLCreatesDatabases(t *testing.T) {
	s := newServer(t, "mysql")
	s.startReleased("mysql.sh")
	s.restartWith("createDatabases", "true")
	s.runDjangoTests("mysql", "DELETE FROM auth_group")

	old := s.awaitMySQL("writ_a_1")
	must(t, requireError(old.run("USE test_app"), "Unknown database"))
	must(t, old.run("CREATE DATABASE `shadow-1`; USE `shadow-1`;"+createStoredObjects))

	s.rotate()
	s.await("the end of the old session", func() error { return requireError(old.run("SELECT 1"), "") })
	must(t, s.checkMySQLRefuses("writ_a_1", derivePassword("writ_a_1")))
	c := s.awaitMySQL("writ_a_2")
	must(t, c.run("USE `shadow-1`"))
	s.checkStoredObjects(c)

	for _, statement := range []string{
		"DELETE FROM mysql.proc",
		"SELECT * FROM mysql.global_priv",
		"DELETE FROM mysql.db",
		"CREATE VIEW accounts AS SELECT * FROM mysql.global_priv",
		"UPDATE performance_schema.threads SET instrumented = 'NO'",
		"DROP DATABASE sys",
		"CREATE USER spare",
		"GRANT ALL ON other.* TO writ_a_2",
	} {
		if err := requireError(c.run(statement), "denied"); err != nil {
			t.Errorf("%s: %v", statement, err)
		}
	}

	s.restartWith("createDatabases", "false")
	c = s.awaitMySQL("writ_a_2")
	must(t, requireError(c.run("CREATE DATABASE other"), "denied"))
	must(t, requireError(c.run("USE `shadow-1`"), "denied"))

	// A restore runs mariadb-upgrade, which rewrites the tables of privileges.
	backup := s.dump()
	s.stop(syscall.SIGKILL)
	s.restoreFile(backup)
	s.restartWith("createDatabases", "true")
	c = s.awaitMySQL("writ_a_2")
	must(t, c.checkTrue("count(*) = 1 FROM `shadow-1`.notes"))
	must(t, requireError(c.run("SELECT * FROM mysql.global_priv"), "denied"))
}
