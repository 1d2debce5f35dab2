// Tests config/dependency-cruiser.cjs. It writes small source files to a temporary folder: some break a rule, and some are
// correct. dependency-cruiser must report exactly the broken rules. `arrows` says which folder builds on which.
// The allowed imports are computed from it here, and so compared with the table in config/dependency-cruiser.cjs.
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"

const root = fileURLToPath(new URL("..", import.meta.url))

const services = ["key-value", "commit", "lock", "detector", "algorithms", "effect-cluster"]
  .map((name) => `services/${name}`)
const arrows = {
  cli: ["lab/applications", "lab/benchmark", "lab/catalogue", "server", "durable/gateway"],
  server: ["cluster"],
  "lab/explorer": [...services, "lab/simulation", "lab/checker"],
  "lab/story": ["lab/explorer", "durable/inbox"],
  "lab/testing": ["lab/story"],
  "lab/applications": ["lab/workloads"],
  "lab/workloads": ["lab/benchmark"],
  "lab/benchmark": ["lab/testing"],
  "lab/catalogue": ["lab/simulation", "lab/checker"],
  "lab/simulation": ["lab/model"],
  "lab/checker": ["lab/model"],
  "lab/model": ["protocols", "lab/consistency"],
  "lab/consistency": ["core"],
  "durable/gateway": ["durable/actors"],
  "durable/inbox": ["durable/tasks", "durable/workflows"],
  "durable/workflows": ["durable/actors"],
  "durable/tasks": ["durable/actors"],
  "durable/actors": ["cluster", "virtual"],
  virtual: ["services/internal"],
  cluster: services,
  ...Object.fromEntries(services.map((room) => [room, ["services/consensus"]])),
  "services/consensus": ["services/internal"],
  "services/internal": ["node"],
  node: ["actor", "storage"],
  actor: ["network", "protocols"],
  network: ["postgres"],
  postgres: ["time"],
  storage: ["time"],
  protocols: ["core"],
  time: ["fibers"],
  fibers: ["core"],
  core: []
}
const rooms = Object.keys(arrows)
const pureRooms = [
  "core",
  "protocols",
  "lab/model",
  "lab/simulation",
  "lab/checker",
  "lab/consistency",
  "lab/catalogue"
]
/** Returns the name of a room for use in the name of a file or rule. */
const flat = (room) => room.replace("/", "-")
const reachable = (room) => {
  const found = new Set(arrows[room])
  for (const next of found) for (const other of arrows[next]) found.add(other)
  return found
}

const files = new Map()
const expected = []

/** Adds a file that imports `specifier`, and the rules that it breaks. Without rules, the import is correct. */
const file = (name, specifier, ...rules) => {
  files.set(name, specifier === undefined ? "export const it = 1\n" : `export * as it from "${specifier}"\n`)
  for (const rule of rules) expected.push(`${rule} ${name}`)
}
const typeOnly = (name, specifier, exported, ...rules) => {
  file(name, specifier, ...rules)
  files.set(
    name,
    `import type { ${exported} } from "${specifier}"\nexport type It = ${exported}\nexport const it = 1\n`
  )
}

for (const room of rooms) {
  file(`src/${room}/Room.ts`)
  for (const other of rooms.filter((name) => name !== room)) {
    const rules = reachable(room).has(other) ? [] : [`direction-${flat(room)}`]
    if (other === "services/internal" && !/^(services|cluster|virtual|durable)\b/.test(room)) {
      rules.push("foreign-internals")
    }
    const target = `${room.includes("/") ? "../.." : ".."}/${other}/Room.js`
    file(`src/${room}/To-${flat(other)}.ts`, target, ...rules)
    typeOnly(`src/${room}/TypesTo-${flat(other)}.ts`, target, "it", ...rules)
  }
}
for (const room of pureRooms) {
  file(`src/${room}/UsesEffect.ts`, "effect/Data", "pure")
  file(`src/${room}/UsesNode.ts`, "node:fs", "pure")
  file(`src/${room}/UsesPackage.ts`, "crc-32", "pure")
}
for (const room of ["server/client", "cluster/contract"]) {
  file(`src/${room}/UsesHttp.ts`, "effect/http/HttpClient")
  file(`src/${room}/UsesNode.ts`, "node:buffer", "browser")
  file(`src/${room}/UsesNodePlatform.ts`, "@effect/platform-node/NodeHttpClient", "browser")
}
file("src/durable/gateway/ActorClient.ts", "../actors/Room.js", "gateway-client")
file("src/durable/gateway/React.ts", "../actors/Room.js", "gateway-hooks")
file("src/server/client/Heavy.ts", "../Room.js", "light-part")
file("src/lab/testing/Vitest.ts", "../applications/Room.js")
file("src/actor/declare/UsesSchema.ts", "effect/Schema")
file("src/actor/declare/UsesNode.ts", "node:buffer", "declarations")
file("src/lab/simulation/worker/main.ts", "node:worker_threads")
file("src/actor/internal/fiber.ts", "effect/Scheduler")
file("src/lab/testing/internal/scheduler.ts", "effect/Scheduler")
file("src/actor/internal/usesFiber.ts", "effect/Fiber")
file("src/actor/internal/usesScheduler.ts", "effect/Scheduler", "fiber-internals")
typeOnly("src/node/usesScheduler.ts", "effect/Scheduler", "Scheduler", "fiber-internals")
file("src/services/consensus/internal/replica/host.ts")
file("src/services/lock/internal/session.ts", "../../consensus/internal/replica/host.js")
file("src/services/consensus/internal/shared-log/link.ts", "../replica/host.js")
file("src/services/consensus/internal/replica/upward.ts", "../shared-log/link.js", "feature")
file("src/services/consensus/internal/attic/box.ts", "../replica/host.js", "known-feature")
file("src/durable/actors/internal/jobs/Jobs.ts")
file("src/durable/actors/internal/features.ts", "./jobs/Jobs.js")
file("src/durable/actors/internal/step/withJobs.ts", "../jobs/Jobs.js", "feature")
file("src/durable/actors/internal/activation/withList.ts", "../features.js", "durable-core")
file("src/server/status.ts", "../services/consensus/internal/replica/host.js")
file("src/server/locks.ts", "../services/lock/internal/session.js", "foreign-internals")
file("src/lab/explorer/Peek.ts", "../../services/consensus/internal/replica/host.js", "foreign-internals")
file("src/network/Barrel.ts", "effect", "effect-leaf-modules")
file("src/network/Leaf.ts", "effect/Effect")
file("src/network/Socket.ts", "node:net")
file("src/storage/First.ts", "./Second.js", "no-circles")
file("src/storage/Second.ts", "./First.js")
file("src/storage/internal/store.ts", "./types.js", "no-circles")
typeOnly("src/storage/internal/types.ts", "./store.js", "it")
file("src/storage/Nowhere.ts", "./Absent.js", "resolvable")
file("src/services/lock/Peer.ts", "@effect/platform-node/NodeFileSystem")
file("src/services/lock/DevOnly.ts", "yaml", "declared")
file("src/services/lock/Optional.ts", "effect/cluster/Entity")
file("src/three.ts", "./services/lock/Optional.js", "effect-cluster")
file("src/services/lock/FromTest.ts", "../../../test/setup.js", "inside-src")
file("test/setup.ts")
file("src/cellar/Wine.ts", "../core/Room.js", "known-room")
file("src/index.ts", "./actor/Room.js")
file("src/durable.ts", "./lab/model/Room.js", "entry-durable")
file("src/lab.ts", "./lab/catalogue/Room.js", "entry-lab")
file("src/one.ts", "./actor/internal/fiber.js", "barrel")
file("src/two.ts", "./cli/Room.js", "barrel")

mkdirSync(join(root, "build"), { recursive: true })
const scratch = mkdtempSync(join(root, "build", "architecture-"))
try {
  for (
    const name of [
      "package.json",
      "config/tsconfig.base.json",
      "config/tsconfig.src.json",
      "config/dependency-cruiser.cjs"
    ]
  ) {
    cpSync(join(root, name), join(scratch, name))
  }
  symlinkSync(join(root, "node_modules"), join(scratch, "node_modules"), "dir")
  for (const [name, text] of files) {
    mkdirSync(dirname(join(scratch, name)), { recursive: true })
    writeFileSync(join(scratch, name), text)
  }
  const tool = join(root, "node_modules", "dependency-cruiser", "bin", "dependency-cruiser.mjs")
  const { stderr, stdout } = spawnSync(
    process.execPath,
    [tool, "--config", "config/dependency-cruiser.cjs", "--output-type", "json", "src"],
    { cwd: scratch, encoding: "utf8", maxBuffer: 1 << 28 }
  )
  if (stdout === "") throw new Error(`dependency-cruiser printed nothing: ${stderr}`)
  const report = JSON.parse(stdout)
  const actual = report.summary.violations.map(({ from, rule }) => `${rule.name} ${from}`)
  const missed = expected.filter((violation) => !actual.includes(violation))
  const surplus = actual.filter((violation) => !expected.includes(violation))
  for (const violation of missed) console.error(`not reported: ${violation}`)
  for (const violation of surplus) console.error(`reported, but correct: ${violation}`)
  const unbroken = report.summary.ruleSetUsed.forbidden.map(({ name }) => name)
    .filter((name) => !expected.some((violation) => violation.startsWith(`${name} `)))
  // cli may import every room, so no import can break its rule
  const unproven = unbroken.filter((name) => name !== "direction-cli")
  for (const name of unproven) console.error(`no file breaks the rule ${name}`)
  console.log(
    `${expected.length} wrong imports caught by ${
      report.summary.ruleSetUsed.forbidden.length - unbroken.length
    } rules, ${files.size} files`
  )
  process.exitCode = missed.length + surplus.length + unproven.length === 0 ? 0 : 1
} finally {
  rmSync(scratch, { recursive: true, force: true })
}
