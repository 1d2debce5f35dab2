// Checks what an editor shows at the call of a function, in a built package.
import { join } from "node:path"
import ts from "typescript"

const mustHaveExamples = ["DurableActor.make", "DurableActor.ref", "DurableActor.ask", "ActorRef.ask"]

/** Returns a line with the number of overloads, or throws. `home` is the folder of an installed package. */
export const checkOverloads = (home) => {
  const index = join(home, "dist", "index.d.ts")
  const program = ts.createProgram([index], { module: ts.ModuleKind.NodeNext, strict: true, types: [] })
  const checker = program.getTypeChecker()
  const resolved = (symbol) => symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
  const isDocumented = (one) => one.getDocumentationComment(checker).length > 0
  const hasExample = (one) => one.getJsDocTags(checker).some(({ name }) => name === "example")

  const functions = new Map()
  for (const module of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(index)))) {
    if (!(resolved(module).flags & ts.SymbolFlags.ValueModule)) continue
    for (const member of checker.getExportsOfModule(resolved(module))) {
      const signatures = checker.getTypeOfSymbol(resolved(member)).getCallSignatures()
      if (isDocumented(resolved(member))) functions.set(`${module.name}.${member.name}`, signatures)
    }
  }

  const overloaded = [...functions].filter(([, signatures]) => signatures.length > 1)
  const silent = overloaded.filter(([, signatures]) => !signatures.every(isDocumented)).map(([name]) => name)
  if (silent.length > 0) throw new Error(`an editor shows no documentation at a call of ${silent.join(", ")}`)
  const bare = mustHaveExamples.filter((name) => !functions.get(name)?.every(hasExample))
  if (bare.length > 0) throw new Error(`an editor shows no example at a call of ${bare.join(", ")}`)
  return `each overload of ${overloaded.length} functions is documented`
}
