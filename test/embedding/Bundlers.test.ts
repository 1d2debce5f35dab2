/** What stops `next build`. The part `frameworks` of `scripts/installed.mjs` runs the real one. */
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import ts from "typescript"
import { expect, it } from "vitest"

const root = fileURLToPath(new URL("../..", import.meta.url))
const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))

const sources = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" })
  .filter((file) => file.endsWith(".ts") && !/^(cli|swarm)\b/.test(file))
  .map((file) => ({ file, text: readFileSync(join(root, "src", file), "utf8") }))

/** Returns the calls and the imports whose argument is the name of one of these packages. */
const usesOf = (packages: ReadonlyArray<string>) =>
  sources.filter(({ text }) => packages.some((name) => text.includes(`"${name}"`))).flatMap(({ file, text }) => {
    const found = []
    const visit = (node, isInTry) => {
      const isImport = ts.isImportDeclaration(node) && node.importClause?.isTypeOnly !== true
      const name = isImport ? node.moduleSpecifier.text : ts.isCallExpression(node) && node.arguments[0]?.text
      if (packages.includes(name)) found.push({ file, by: isImport ? "from" : node.expression.getText(), isInTry })
      ts.forEachChild(node, (child) => visit(child, isInTry || (ts.isTryStatement(node) && child === node.tryBlock)))
    }
    visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true), false)
    return found
  })

it("imports an optional driver only inside try, where each bundler accepts that it is missing", () => {
  const drivers = Object.keys(manifest.peerDependenciesMeta).filter((name) => /^(@grpc\/|@nats-io\/|pg$)/.test(name))
  const imports = usesOf(drivers).filter(({ by }) => by === "import")
  expect(imports).not.toEqual([])
  expect(imports.filter(({ isInTry }) => !isInTry)).toEqual([])
})

it("loads native packages only in a way that no bundler follows", () => {
  const uses = usesOf(["lmdb", "fs-native-extensions"])
  expect(uses).not.toEqual([])
  expect(uses.filter(({ by }) => by !== "requireNative")).toEqual([])
})
