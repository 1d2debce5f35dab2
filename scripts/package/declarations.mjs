// Writes the type declarations of the public modules, and of those internal modules that they refer to.
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join, posix } from "node:path"
import process from "node:process"
import { publicModules, root } from "./manifest.mjs"

const relativeImports = /(?:\bfrom |\bimport\(|^import |^declare module )"(\.[^"]*)\.js"/gm

const withTabs = (text) => text.replaceAll(/^( {4})+/gm, ({ length }) => "\t".repeat(length / 4))

/** A constant with a doc comment, whose type lists its members. The compiler indents them by four spaces. */
const documentedConstant = /^(\/\*\*(?:(?!\*\/)[^])*\*\/\n)(export declare const \w+: \{\n)([^]*?^\})/gm

/** At a call, an editor shows only the comment of the chosen overload. One without a comment gets that of its function. */
const withDocumentedOverloads = (text) =>
  text.replaceAll(documentedConstant, (_, comment, head, members) => {
    const indented = comment.replaceAll(/^(?=.)/gm, "    ")
    return comment + head + members.replaceAll(/(?<!\*\/\n)^(?= {4}[<(])/gm, () => indented)
  })

export const writeDeclarations = async () => {
  const modules = publicModules()
  const all = join(root, "build", "declarations")
  rmSync(all, { recursive: true, force: true })
  const compiler = join(root, "node_modules", "@typescript", "native", "bin", "tsc")
  const [status] = await once(
    spawn(process.execPath, [compiler, "-p", "config/tsconfig.build.json"], { cwd: root, stdio: "inherit" }),
    "close"
  )
  if (status !== 0) throw new Error("the compiler could not write the declarations")
  const names = new Set(modules.map(({ source }) => source))
  for (const name of names) {
    const text = withDocumentedOverloads(readFileSync(join(all, `${name}.d.ts`), "utf8"))
    const code = text.replaceAll(/^\s*\/?\*.*$/gm, "") // examples have imports too
    for (const [, path] of code.matchAll(relativeImports)) names.add(posix.join(posix.dirname(name), path))
    const file = join(root, "dist", `${name}.d.ts`)
    mkdirSync(dirname(file), { recursive: true })
    // no name of such a module is public, so nobody reads its comments
    const isHidden = /^((cluster|durable|services|lab)\/([\w-]+\/)?internal|protocols\/durable-actors)\//.test(name) &&
      !text.includes("@since")
    writeFileSync(file, withTabs(isHidden ? text.replaceAll(/^ *\/\*\*[^]*?\*\/\n/gm, "") : text))
  }
  rmSync(all, { recursive: true })

  // for tools that look beside dist/PATH.js instead of reading the exports
  for (const { path, source } of modules.filter((module) => module.path !== module.source)) {
    const file = join(root, "dist", `${path}.d.ts`)
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, `export * from "./${posix.relative(posix.dirname(path), source)}.js"\n`)
  }
}
