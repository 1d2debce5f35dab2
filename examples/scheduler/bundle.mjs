import { build } from "esbuild"

await build({
  entryPoints: ["server.ts"],
  outfile: "dist/server.mjs",
  bundle: true,
  platform: "node",
  format: "esm",
  // the driver for PostgreSQL is CommonJS, and loads the modules of Node.js with `require`
  banner: { js: `const require = process.getBuiltinModule("node:module").createRequire(import.meta.url);` }
})
