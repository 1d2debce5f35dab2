// Checks a model of Synod's own internals. It takes the options of `synod check`.
// usage: node scripts/model.mjs NAME [OPTION...]    test/models/index.ts has the names
import process from "node:process"
import { fileURLToPath } from "node:url"

const models = fileURLToPath(new URL("../test/models/index.ts", import.meta.url))
const [name, ...options] = process.argv.slice(2)
process.argv.splice(2, Infinity, "check", name === undefined ? models : `${models}#${name}`, ...options)
await import("./synod.mjs")
