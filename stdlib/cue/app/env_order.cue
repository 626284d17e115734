package app

import (
	"list"
	"strings"
)

// _#EnvOrder lists the names of #env so that a variable follows the variables that it
// refers to. The Jsonnet library has the same algorithm.
//
// Variables are sorted by a rank, which starts as the name. Each round raises a rank just
// above the ranks of the variable's references, by appending a character that sorts before
// any character of a name. So a variable moves only if it has to. The number of rounds is
// enough for the longest chain, and also ends a cycle.
_#EnvOrder: {
	#env: _

	// #referring are the names of the variables whose text contains "$(".
	#referring: _

	let Names = [for n, _ in #env {n}]

	references: {
		for n in #referring {
			let Parts = strings.Split(strings.Replace(#env[n], "$$", " ", -1), ")")
			(n): [
				for part in list.Take(Parts, len(Parts)-1) if strings.Contains(part, "$(")
				let Name = strings.SplitN(part, "$(", 2)[1]
				if Name != n if list.Contains(Names, Name) {Name},
			]
		}
	}

	// rounds has the ranks of the referring variables after each round.
	rounds: [
		for i, _ in #referring {
			for n in #referring {
				(n): list.SortStrings([n, for r in references[n] {
					if i > 0 if references[r] != _|_ {rounds[i-1][r] + "\n"}
					if i == 0 || references[r] == _|_ {r + "\n"}
				}])[len(references[n])]
			}
		},
	]

	let Keys = [
		for n in Names if references[n] == _|_ {n + "\t" + n},
		for n, rank in rounds[len(#referring)-1] {rank + "\t" + n},
	]
	out: [for key in list.SortStrings(Keys) {strings.Split(key, "\t")[1]}]
}
