/**
 * Starts `synod check` or `synod node` from one file, with the code that V8 has compiled for it during the build.
 * Finding, reading and compiling the modules would take more processor time than a short check. Another version of
 * Node.js ignores the compiled code, and compiles the file itself.
 */
import { createRequire } from "node:module"
import type { Script } from "node:vm"

// an import of a module of Node.js also loads everything that the module would load on request
const builtIn = createRequire(import.meta.url)
const { existsSync, readFileSync } = builtIn("node:fs") as typeof import("node:fs")
const { fileURLToPath } = builtIn("node:url") as typeof import("node:url")
const vm = builtIn("node:vm") as typeof import("node:vm")

type CommandLine = Pick<typeof import("./commandLine.js"), "main" | "run">

/** The commands that have a bundle of their own. */
type Compiled = "check" | "node"

/** Returns the functions of a bundle, and its script. */
export const load = (command: Compiled): CommandLine & { readonly script: Script } => {
  // scripts/build.mjs makes it of commandLine.ts: a function of `require`, `module` and its URL
  const file = fileURLToPath(new URL(`./${command}.cjs`, import.meta.url))
  const codeFile = `${file}.code`
  const script = new vm.Script(readFileSync(file, "latin1"), {
    filename: file,
    cachedData: existsSync(codeFile) ? readFileSync(codeFile) : undefined
  })
  const module = {}
  script.runInThisContext()(builtIn, module, import.meta.url)
  return { ...(module as { readonly exports: CommandLine }).exports, script }
}

/** Runs the command of this process. */
export const main = (command: Compiled): Promise<void> => {
  const commandLine = load(command)
  if (command === "node") return commandLine.main()
  // Compiled code belongs to the flags with which it was compiled, also that of Node.js. So its modules come first.
  for (const name of ["node:fs/promises", "node:net", "node:os"]) builtIn(name)
  const { setFlagsFromString } = builtIn("node:v8") as typeof import("node:v8")
  // V8 optimises functions after more calls. By default, a short check spends a quarter of its processor time on that.
  setFlagsFromString("--interrupt-budget=1000000")
  return commandLine.main()
}
