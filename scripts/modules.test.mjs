// Shows that the check of the public modules finds each of its faults.
import assert from "node:assert/strict"
import { problems, supportedModules } from "./modules.mjs"

const page = `## Supported modules
### Consensus
| module | from | path | purpose |
|---|---|---|---|
| \`Raft\` | \`synod\` | \`synod/services/Raft\` | orders commands |
## Advanced modules
| \`Heap\` | the rest |`

assert.deepEqual(supportedModules(page), [{ group: "Consensus", name: "Raft", from: "synod", path: "services/Raft" }])

const entry = (path, source = path) => ({ module: `./dist/modules/${source}.js`, default: `./dist/${path}.js` })
const sound = {
  exports: { ".": entry("index"), "./services/Raft": entry("services/Raft", "services/consensus/Raft") },
  page,
  textOf: () => `export * as Raft from "./services/consensus/Raft.js"`
}
const check = (change) => problems({ ...sound, ...change }).join("\n")
const adding = (path) => ({ exports: { ...sound.exports, [`./${path}`]: entry(path) } })

assert.equal(check({}), "")
assert.match(check(adding("core/Ring")), /can import synod\/core\/Ring, and the page does not list it/)
assert.match(check({ ...adding("core/Ring"), page: `${page} \`synod/core/RingBuffer\`` }), /does not list it/)
assert.equal(check({ ...adding("core/Ring"), page: `${page} Import \`synod/core/Ring\`.` }), "")
assert.match(check(adding("core/*")), /is a wildcard/)
assert.match(check({ exports: { ".": entry("index") } }), /lists synod\/services\/Raft, which users cannot import/)
assert.match(check({ textOf: () => "" }), /exports synod\/services\/Raft as Raft, but it does not/)
