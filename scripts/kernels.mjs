// Compiles the WebAssembly kernels to TypeScript files in the same folders.
// usage: node scripts/kernels.mjs [--check]
// With --check, it writes nothing, and fails if a file differs from the result.
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { fileURLToPath } from "node:url"
import wabt from "wabt"

const kernels = [
  { folder: "protocols/sort", texts: ["radix.wat"], module: "radixModule", file: "RadixModule.ts" },
  {
    folder: "lab/checker/internal/kernel",
    texts: ["search.wat", "actions.wat", "systems.wat"],
    module: "searchModule",
    file: "SearchModule.ts"
  },
  { folder: "lab/checker/internal/tables", texts: ["visited.wat"], module: "visitedModule", file: "VisitedModule.ts" },
  { folder: "lab/checker/internal/parallel", texts: ["shared.wat"], module: "sharedModule", file: "SharedModule.ts" }
]

const { parseWat } = await wabt()

for (const { file, folder, module, texts } of kernels) {
  const text = texts.join(", ")
  const path = (name) => fileURLToPath(new URL(`../src/${folder}/${name}`, import.meta.url))
  const parsed = parseWat(text, texts.map((name) => readFileSync(path(name), "utf8")).join(""), { threads: true })
  const bytes = [...parsed.toBinary({}).buffer]
  parsed.destroy()
  const lines = []
  for (let at = 0; at < bytes.length; at += 32) lines.push(`  ${bytes.slice(at, at + 32).join(", ")}`)
  const source = `/** Generated from ${text} by scripts/kernels.mjs. Its option --check compares both. */
// dprint-ignore
export const ${module} = Uint8Array.of(
${lines.join(",\n")}
)
`
  if (!process.argv.includes("--check")) writeFileSync(path(file), source)
  else if (readFileSync(path(file), "utf8") !== source) {
    console.error(`${file} is outdated: run node scripts/kernels.mjs`)
    process.exitCode = 1
  }
  console.log(`${text}: ${bytes.length} bytes`)
}
