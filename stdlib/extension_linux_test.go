package stdlib_test

import (
	"bytes"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

const (
	writeVectors = `
		CREATE EXTENSION IF NOT EXISTS vector;
		CREATE TABLE items (embedding vector(2));
		CREATE INDEX ON items USING hnsw (embedding vector_l2_ops);
		INSERT INTO items VALUES ('[3,4]')`
	hasVectors    = `(SELECT embedding <-> '[0,0]' FROM items) = 5`
	hasStatistics = `(SELECT count(*) FROM pg_stat_statements) > 0`
	isOrdinary    = `NOT rolsuper FROM pg_catalog.pg_roles WHERE rolname = 'app'`
)

func TestClassPostgresCreatesExtensions(t *testing.T) {
	forEachPostgres(t, func(t *testing.T, s *server) {
		s.restartWith("extensions", "vector")
		c := s.openDatabase("app", "writ_a_1")
		must(t, c.run(writeVectors))
		// An ordinary dump has this statement.
		must(t, c.run("COMMENT ON EXTENSION vector IS 'vectors'"))
		must(t, requireError(c.run("ALTER FUNCTION vector_dims(vector) CALLED ON NULL INPUT"), "must be owner"))
		must(t, requireError(c.run("CREATE EXTENSION file_fdw"), "permission denied"))

		// The extension earthdistance requires cube.
		s.restartWith("extensions", "vector,pg_stat_statements,earthdistance,uuid-ossp")
		c = s.openDatabase("app", "writ_a_1")
		must(t, c.checkTrue(hasStatistics+" AND earth() > 0 AND uuid_nil() IS NOT NULL"))
		backup := s.dump()

		s.stop(syscall.SIGKILL)
		s.params["extensions"] = "vector,absent"
		line := s.checkRefusal("lacks the extension absent:", "instance's image", "pgvector/pgvector")
		if got := s.readFile("termination-log"); got != line+"\n" {
			t.Errorf("the termination message is %q, want %q", got, line)
		}

		s.restartWith("extensions", "")
		must(t, s.openDatabase("app", "writ_a_1").checkTrue(hasVectors+" AND "+hasStatistics))

		s.stop(syscall.SIGKILL)
		s.restoreArchive(backup)
		s.restartWith("extensions", "vector")
		must(t, s.openDatabase("app", "writ_a_1").checkTrue(hasVectors+" AND "+hasStatistics))
	})
}

// restoreArchive replaces a stopped server's data with a dump that is a tar archive.
func (s *server) restoreArchive(dump []byte) {
	dir := s.localize(s.findVariable("WRIT_DUMP_PATH"))
	must(s.t, os.RemoveAll(dir))
	must(s.t, os.Mkdir(dir, 0o700))

	tar := exec.Command("tar", "-x", "-C", dir)
	tar.Stdin = bytes.NewReader(dump)
	runProgram(s.t, tar)
}

func TestClassPostgresExtensionRunsNoCodeOfConsumers(t *testing.T) {
	s := newServer(t, "postgres")
	s.usePostgres("18")

	// The planted function format matches this call better than the built-in function does.
	must(t, os.Mkdir(s.locate("extension"), 0o755))
	s.writeFile("extension/careless.control", "default_version = '1'")
	s.writeFile("extension/careless--1.sql", "CREATE TABLE installer AS SELECT format('%s'::text, current_user)")
	s.replacements = []string{"--single", "--single -c extension_control_path='$system:'\"$PWD\""}

	s.start()
	must(t, s.awaitPostgres("writ_a_1").run(plantFunctions+`;
		CREATE DOMAIN positive AS int CHECK (VALUE > 0);
		CREATE FUNCTION twice(positive) RETURNS int LANGUAGE sql AS 'SELECT 2 * $1';
		CREATE AGGREGATE total(int) (SFUNC = int4pl, STYPE = int);
		ALTER DATABASE app SET role = app;
		ALTER DATABASE app SET default_transaction_read_only = on`))

	s.restartWith("extensions", "careless,vector")
	c := s.openDatabase("app", "writ_a_1")
	must(t, c.checkTrue(isOrdinary))
	must(t, c.checkTrue("to_regclass('installer') IS NOT NULL AND public.total(public.twice(2::public.positive)) = 4"))
}

func TestClassPostgresKeepsDataIfExtensionFails(t *testing.T) {
	forEachShell(t, "postgres", func(t *testing.T, s *server) {
		s.start()
		must(t, s.awaitPostgres("writ_a_1").run("CREATE TABLE hstore AS SELECT 1 AS n; CREATE FUNCTION one() RETURNS int RETURN 1"))
		s.stop(syscall.SIGKILL)

		s.params["extensions"] = "pg_stat_statements,hstore"
		s.checkRefusal(`"hstore" already exists`, "params.extensions")

		s.restartWith("extensions", "")
		s.awaitTrue("writ_a_1", "n = public.one() AND to_regclass('pg_stat_statements') IS NULL FROM hstore")
	})
}
