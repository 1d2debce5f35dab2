// Bundles src/cluster/inspector for browsers. The result replaces one module of src, so the page needs no file at run time,
// and also works in a bundled application.
import { buildSync } from "esbuild"
import { sep } from "node:path"
import { fileURLToPath } from "node:url"
import { licences } from "./licences.mjs"

const root = fileURLToPath(new URL("../..", import.meta.url))

/** The name of the module that the bundle replaces. */
export const bundleName = "cluster/internal/admin/bundle"

export const isBundle = (file) => file.split(sep).join("/").endsWith(`/src/${bundleName}.ts`)

/** Returns the text of that module. esbuild escapes what would end an inline script or style. */
export const bundleSource = () => {
  const { metafile, outputFiles } = buildSync({
    absWorkingDir: root,
    entryPoints: ["src/cluster/inspector/main.tsx", "src/cluster/inspector/styles/index.css"],
    outdir: "build",
    write: false,
    bundle: true,
    minify: true,
    metafile: true,
    format: "esm",
    target: "es2022",
    tsconfigRaw: { compilerOptions: { jsx: "react-jsx", jsxImportSource: "preact" } },
    logLevel: "warning"
  })
  const textOf = (extension) => outputFiles.find(({ path }) => path.endsWith(extension)).text
  // a browser drops each carriage return before it compares the hash of a script
  const notice = licences(root, Object.keys(metafile.inputs)).replaceAll("\r", "")
  return Object.entries({ script: `${textOf(".js")}/*\n${notice}*/`, style: textOf(".css") })
    .map(([name, text]) => `export const ${name} = ${JSON.stringify(text)}\n`).join("")
}

/** A plugin for esbuild. */
export const withInspector = {
  name: "inspector",
  setup: (build) =>
    build.onLoad({ filter: /bundle\.ts$/ }, ({ path }) => isBundle(path) ? { contents: bundleSource() } : undefined)
}
