// Shows that the check of the public modules finds each of its faults.
import assert from "node:assert/strict"
import { problems, supportedModules } from "./modules.mjs"

const page = `## Supported modules
### Actors
| module | from | path | purpose |
|---|---|---|---|
| \`Actor\` | \`synod\` | \`synod/actor/Actor\` | defines actors |
## Advanced modules
| \`synod/core/*\` | the rest |`

const supported = supportedModules(page)
assert.deepEqual(supported, [{ group: "Actors", name: "Actor", from: "synod", path: "actor/Actor" }])

const released = ["actor/Actor", "core/Heap"]
const sound = {
  exports: { "./actor/internal/*": { types: "./*.d.ts" }, "./*": { default: "./dist/*.js" } },
  modules: [...released, "actor/internal/Cell"],
  pages: page,
  released,
  sources: () => `export * as Actor from "./actor/Actor.js"`,
  supported
}
const check = (change) => problems({ ...sound, ...change }).join("\n")
const adding = (path) => ({ modules: [...sound.modules, path] })

assert.equal(check({}), "")
assert.match(check(adding("core/Ring")), /core\/Ring.ts is a new public module/)
assert.match(check(adding("core/internal/Ring")), /is a new public module/) // the exports leave this folder open
assert.match(check({ ...adding("core/Ring"), pages: "`synod/core/RingBuffer`" }), /is a new public module/)
assert.equal(check({ ...adding("core/Ring"), pages: "Import `synod/core/Ring`." }), "")
assert.match(check({ modules: ["actor/Actor"] }), /core\/Heap was released/)
assert.match(check({ exports: { ...sound.exports, "./core/*": null } }), /core\/Heap was released/)
assert.match(check({ modules: ["core/Heap"] }), /lists synod\/actor\/Actor, which users cannot import/)
assert.match(check({ sources: () => "" }), /exports synod\/actor\/Actor as Actor, but it does not/)
