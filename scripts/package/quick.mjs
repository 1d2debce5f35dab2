// Writes the code that a checkout runs: each public module, and the command. It has no types and no source maps.
import { build } from "esbuild"
import { withInspector } from "./inspector.mjs"
import { publicModules, root } from "./manifest.mjs"
import { programs } from "./programs.mjs"

export const writeQuickly = () =>
  build({
    absWorkingDir: root,
    entryPoints: {
      ...Object.fromEntries(publicModules().map(({ path, source }) => [path, `src/${source}.ts`])),
      ...programs
    },
    outdir: "dist",
    // any of these files may have code of the command, which looks for its programs beside itself
    chunkNames: "cli/[name]-[hash]",
    bundle: true,
    splitting: true,
    packages: "external",
    format: "esm",
    platform: "node",
    target: "node26",
    tsconfig: "config/tsconfig.base.json",
    plugins: [withInspector],
    logLevel: "silent"
  })
