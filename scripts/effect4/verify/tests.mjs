// Chooses the test files that run on Effect 4. A file runs unless an exception names it, so new tests run in both editions.
import { readdirSync } from "node:fs"
import { join, sep } from "node:path"
import { staged } from "../stage.mjs"

/**
 * What does not run, by reason. A name is a folder or a file below `test`. The name of a file has no tier, so
 * `gateway/Routes` is `Routes.test.ts` and `Routes.live.test.ts`. A fault of the product is no reason: fix it.
 */
const exceptions = {
  "they check the repository, and not an edition": "Architecture Tiers Variables benchmarks docs",
  "their source imports no Effect, so it is the same in both editions": "catalogue core inspector protocols",
  "the command and its server are one bundle with Effect 3": "cli fuzz operations/Looks runbook server " +
    "transactions/Operators",
  "Effect 4 has no FiberRef that changes at a fork": "durable-actors/FiberRefs",
  "other parts of verify.mjs check the same in the package": "examples released shop swarm",
  "they are written with functions of Effect 3 that have no adapter; `test/edition` tests these parts":
    "actor applications client codec lab network node services storage time"
}

/** The files in those folders that do run. These names include the tier. */
const nevertheless = {
  "actor": "Backoff Durations Group Interruptible Lifecycle Look Messaging Remote Router ShortPath Stash Stop " +
    "Supervision Supported Timers Tracing Placements.live",
  "applications": "Claims.slow EffectReads FalseProofs.slow Hidden.slow NoGuess.slow Production.slow Story",
  "client": "Arguments",
  "codec": "Carrying Combination Condensing FieldNames LongValues MergedMembers Unions",
  "gateway": "Transports.slow",
  "lab/story": "Words Story.slow",
  "lab/testing": "ActorTest DurableActorTest FalsePasses Globals Interruption NodeDefects NodeOptions Nodes Repetition",
  "node": "ProtocolNode SlowClose",
  "released": "Data.live"
}

const isIn = (file, name) => file.startsWith(`${name}/`) || file.startsWith(`${name}.`)

/** Whether a test needs real servers, or the built packages. */
export const isLive = (file) => /\.(live|alone)\.test\.ts$/.test(file)

/** The live tests of these parts run in the gate, because their drivers or their layers differ between the editions. */
const liveInGate = "actor-node cluster-node collections edition gateway postgres".split(" ")

/**
 * Returns the paths of the test files. The slow tier searches the same protocols in both editions, so only a soak
 * runs it, apart from the files that are named above or are about the edition. Only a soak runs the live tests
 * outside `liveInGate`.
 */
export const testFiles = (isSoak) => {
  const all = readdirSync(join(staged, "test"), { recursive: true })
    .map((file) => file.split(sep).join("/")).filter((file) => file.endsWith(".test.ts"))
  const excluded = Object.values(exceptions).flatMap((names) => names.split(" "))
  const named = Object.entries(nevertheless)
    .flatMap(([folder, names]) => names.split(" ").map((name) => `${folder}/${name}.test.ts`))
  const absent = named.find((file) => !all.includes(file)) ??
    [...excluded, ...liveInGate].find((name) => !all.some((file) => isIn(file, name)))
  if (absent !== undefined) throw new Error(`scripts/effect4/verify/tests.mjs names ${absent}, which does not exist`)
  const others = all.filter((file) => !excluded.some((name) => isIn(file, name)))
    .filter((file) => isSoak || !file.includes(".slow.") || isIn(file, "edition"))
  return [...named, ...others]
    .filter((file) => isSoak || !isLive(file) || liveInGate.some((name) => isIn(file, name)))
    .map((file) => `test/${file}`)
}
