package sqlstream

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

const postgres, mysql = api.FormatPostgreSQL, api.FormatMySQL

func rewriteText(format, input string) (string, error) {
	content, _, err := Open(strings.NewReader(input))
	if err != nil {
		return "", err
	}

	var output strings.Builder
	_, err = Rewrite(&output, content, format)
	return output.String(), err
}

// In these inputs, the text between « and » must be removed, and all other text must stay.
func TestRewrite(t *testing.T) {
	for format, inputs := range map[string][]string{
		postgres: {
			"«\ufeff»SELECT 1;\r\n«ALTER TABLE t OWNER TO \"a, b\";»\r\n«grant all on t to x;»",
			"«ALTER FUNCTION f(a int, b text) OWNER TO x;» ALTER TABLE t RENAME owner TO holder; ALTER TABLE t DROP c, OWNER TO x;",
			"«BEGIN;» SELECT 'a\\', E'\\';COMMIT;', $f$ $$;COMMIT; $f$, a$b$ /* /* */ ;COMMIT; */; «COMMIT;»",
			"CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END; «END;»",
			"COPY t FROM stdin;\nGRANT it's;\n" + strings.Repeat("x", bufferSize) + "\\.\nCOMMIT;\n\\.\n«COMMIT;»",
			"-- PostgreSQL database dump\n«\\restrict k»\n«DROP TABLE t;»\n«CREATE DATABASE d;»\n«\\connect d»\nCREATE TABLE t ();\n-- PostgreSQL database dump complete\nDROP TABLE t;",
		},
		mysql: {
			"DELIMITER ;;«\r»\n/*!50003 CREATE*/ /*!50017 «DEFINER=`a``b`@`%`»*/ /*!50003 TRIGGER t BEGIN DO 1; GRANT x; END */;;",
			"«USE `shop`;»\n# it's\nINSERT INTO t VALUES ('\\';\nCREATE DEFINER=a@b VIEW', 1--1);«SET @@SESSION.SQL_LOG_BIN= 0;»",
		},
	} {
		for _, marked := range inputs {
			var want strings.Builder
			for part := range strings.SplitSeq(marked, "»") {
				kept, _, _ := strings.Cut(part, "«")
				want.WriteString(kept)
			}

			got, err := rewriteText(format, strings.NewReplacer("«", "", "»", "").Replace(marked))
			if err != nil || got != want.String() {
				t.Errorf("%.200q: got %.200q, %v", marked, got, err)
			}
		}
	}
}

func TestEveryCutIsRefused(t *testing.T) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = w.Write([]byte("SELECT 1;\nSELECT 2;\n")) // a Buffer does not fail
	_ = w.Close()

	for dump, format := range map[string]string{
		"--\n-- PostgreSQL database dump\nSET a = 1;\nCOPY t FROM stdin;\n-- PostgreSQL database dump complete\n2\n\\.\n-- PostgreSQL database dump complete": postgres,
		"/*M!999999\\- enable the sandbox mode */\n-- MariaDB dump 10.19\nINSERT INTO t VALUES\n(1),\n(2);\n-- Dump completed":                                mysql,
		"/*!40101 SET @OLD_CHARACTER_SET_CLIENT=1 */;\nDO 1;\n/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;":                                mysql,
		"BEGIN;\nSELECT 1;\nCOMMIT;": postgres,
		zipped.String():              postgres,
	} {
		for n := range len(dump) + 1 {
			if _, err := rewriteText(format, dump[:n]); (err == nil) != (n == len(dump)) {
				t.Errorf("%q: got the error %v", dump[:n], err)
			}
		}
	}
}

func TestBadInput(t *testing.T) {
	for input, want := range map[string]string{
		"\xff\xfeS\x00":                "UTF-16",
		"-- MySQL dump 10.13\n":        "this is a mysql dump",
		"SELECT 1;\nROLLBACK;":         "line 2: a load is one transaction",
		"\\i other.sql":                "one file",
		"\\connect a\n\\connect b\n":   "databases a and b",
		"SELECT 1;\r-- a\rSELECT 2;\r": "carriage return",
		"SELECT 1;\n\x00\x00SELECT 2;": "NUL",
	} {
		if _, err := rewriteText(postgres, input); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want %q", input, err, want)
		}
	}
}

// FuzzRewrite requires that lines keep their numbers, and that any text passes unchanged as a string.
func FuzzRewrite(f *testing.F) {
	f.Add("BEGIN;\nCOPY t FROM stdin;\n1\n\\.\nALTER TABLE t\nOWNER TO a;\nSELECT $a$;$a$, E'\\''; /* /* */ */ COMMIT;\n")
	f.Add("USE `a`;\nDELIMITER ;;\n/*!50003 CREATE*/ /*!50017 DEFINER=`a`@`%`*/ TRIGGER t;;\n# end\n")
	f.Add("CREATE DEFINER\n=a VIEW v;\nSET\ntransaction_timeout = 0;")

	f.Fuzz(func(t *testing.T, input string) {
		quoted := "SELECT '" + strings.NewReplacer("'", "''", `\`, `\\`, "\x00", "").Replace(input) + "';"
		for _, format := range []string{api.FormatPostgreSQL, api.FormatMySQL} {
			var output strings.Builder
			_, err := Rewrite(&output, strings.NewReader(input), format)
			if err == nil && strings.Count(output.String(), "\n") != strings.Count(input, "\n") {
				t.Errorf("%s: the lines have moved: %q", format, output.String())
			}

			if got, err := rewriteText(format, quoted); got != quoted {
				t.Errorf("%s: the string became %q, %v", format, got, err)
			}
		}
	})
}
