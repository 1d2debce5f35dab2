// Bundles the command line into dist/cli, together with its dependencies. A command loads only the files that it needs.
// Without this, a short command would spend most of its time on finding and reading 850 modules, and every application
// would have to install packages that only the command line uses. All files are in one folder, because worker threads
// are started from files in the folder of the current file.
import { build } from "esbuild"
import { chmodSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { brotliCompressSync, constants } from "node:zlib"
import { bundleName, isBundle } from "./inspector.mjs"
import { licences } from "./licences.mjs"
import { root } from "./manifest.mjs"

const threads = [
  "check/checkWorker",
  "graph/graphThread",
  "simulate/seedWorker",
  "demo/bankNode",
  "sort/sortThread"
]

/** `scripts/kill-rounds.mjs` runs this module with its own copy of Effect. */
const workload = "internal/demo/workload"

/** The script of the page `/docs`. It has 2 MB, and is read on request. */
const swagger = "internal/httpApiSwagger.js"

/** Writes a module with the same exports, which reads them from a compressed file. */
const writeSwagger = async (folder) => {
  const texts = await import(pathToFileURL(join(root, "node_modules", "@effect", "platform", "dist", "esm", swagger)))
  // the highest quality would take several seconds more in each build
  const packed = brotliCompressSync(JSON.stringify({ ...texts }), { params: { [constants.BROTLI_PARAM_QUALITY]: 10 } })
  writeFileSync(join(folder, "internal", "httpApiSwagger.json.br"), packed)
  const lines = [
    `import { readFileSync } from "node:fs"`,
    `import { brotliDecompressSync } from "node:zlib"`,
    `const file = new URL("./httpApiSwagger.json.br", import.meta.url)`,
    `export const { ${Object.keys(texts).join(", ")} } = JSON.parse(brotliDecompressSync(readFileSync(file)))`
  ]
  writeFileSync(join(folder, swagger), `${lines.join("\n")}\n`)
}

const sharedInspector = {
  name: "shared inspector",
  setup: (bundler) =>
    bundler.onResolve({ filter: /bundle\.js$/ }, ({ path, resolveDir }) => {
      const isInspector = isBundle(join(resolveDir, path.replace(/js$/, "ts")))
      return isInspector ? { path: `../modules/${bundleName}.js`, external: true } : undefined
    })
}

const common = {
  absWorkingDir: root,
  tsconfig: "config/tsconfig.base.json",
  platform: "node",
  target: "node20",
  format: "esm",
  logLevel: "warning"
}

/**
 * CommonJS dependencies call `require`. The modules of a bundle share one scope, so the import has a name that occurs in
 * no source file.
 */
const provideRequire = (file) => {
  const text = readFileSync(file, "utf8")
  if (!/\brequire\b/.test(text)) return
  const line =
    `import { createRequire as bundleRequire } from "node:module"; const require = bundleRequire(import.meta.url);`
  writeFileSync(file, text.replace(/^(#!.*\n)?/, (shebang) => `${shebang}${line}\n`))
}

export const writeCommandLine = async (target) => {
  const folder = join(target, "dist", "cli")
  const { metafile } = await build({
    ...common,
    entryPoints: ["src/cli/main.ts", ...threads.map((name) => `src/cli/internal/${name}.ts`)],
    outdir: folder,
    entryNames: "[name]",
    bundle: true,
    splitting: true,
    // Node.js reads and parses the whole text at each start; names stay, for errors
    minifyWhitespace: true,
    minifySyntax: true,
    metafile: true,
    plugins: [sharedInspector],
    // two packages load other files from their own folders
    external: ["esbuild", "esbuild-wasm", "lmdb", `./${swagger}`]
  })
  for (const output of Object.keys(metafile.outputs)) provideRequire(join(root, output))
  const outfile = join(folder, `${workload}.js`)
  await build({ ...common, entryPoints: [`src/cli/${workload}.ts`], outfile, bundle: true, packages: "external" })
  await writeSwagger(folder)
  writeFileSync(join(folder, "LICENCES.txt"), licences(root, Object.keys(metafile.inputs)))
  chmodSync(join(folder, "main.js"), 0o755)
}
