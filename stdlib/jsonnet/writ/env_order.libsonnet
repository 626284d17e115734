// The order of a container's variables.

// listReferences returns the names that a text refers to as $(NAME). $$ is a dollar sign.
local listReferences(text) =
  local parts = std.split(std.strReplace(text, '$$', ' '), ')');
  local pieces = [std.splitLimit(part, '$(', 1) for part in parts[:std.length(parts) - 1]];
  [piece[1] for piece in pieces if std.length(piece) == 2];

{
  // listNames returns the names of env so that a variable follows the variables that it
  // refers to. The CUE library has the same algorithm.
  //
  // Variables are sorted by a rank, which starts as the name. Each round raises a rank just
  // above the ranks of the variable's references, by appending a character that sorts before
  // any character of a name. So a variable moves only if it has to. The number of rounds is
  // enough for the longest chain, and also ends a cycle.
  listNames(env)::
    local names = std.objectFields(env);
    local referring = [n for n in names if std.isString(env[n]) && std.length(std.splitLimit(env[n], '$(', 1)) == 2];
    local references = { [n]: [r for r in listReferences(env[n]) if r != n && std.objectHas(env, r)] for n in referring };

    local getRank(ranks, n) = if n in ranks then ranks[n] else n;
    local pickHigher(a, b) = if a > b then a else b;
    local raiseRanks(previous, _) =
      local ranks = { [n]: std.foldl(pickHigher, [getRank(previous, r) + '\n' for r in references[n]], n) for n in referring };
      // Evaluating each round at once keeps a long chain from exhausting the stack.
      assert std.join('', std.objectValues(ranks)) != '';
      ranks;
    local last = std.foldl(raiseRanks, referring, {});

    if referring == [] then names else std.sort(names, function(n) getRank(last, n) + '\t' + n),
}
