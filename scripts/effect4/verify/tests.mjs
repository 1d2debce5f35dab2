// Chooses the test files that run on Effect 4. A file runs unless an exception names it, so new tests run in both editions.
import { readdirSync } from "node:fs"
import { join, sep } from "node:path"
import { staged } from "../stage.mjs"

/**
 * What does not run, by reason. A name is a folder or a file below `test`. The name of a file has no tier, so
 * `durable/gateway/Routes` is `Routes.test.ts` and `Routes.live.test.ts`. A fault of the product is no reason: fix it.
 */
const exceptions = {
  "they check the repository, and not an edition": "Architecture Imports Tiers Variables benchmarks docs " +
    "examples/agent/Project lab/testing/Manual",
  "their source imports no Effect, so it is the same in both editions":
    "lab/catalogue core cluster/inspector protocols",
  "they test the command, and have not been ported to the adapters of Effect 4": "cli fuzz runbook " +
    "durable/actors/operations/Looks durable/actors/operations/Services durable/actors/transactions/Operators " +
    "durable/workflows/Commands",
  "the edition has no `ClusterStorage` and no `ActorEntity`, which are made for @effect/cluster 3":
    "services/effect-cluster",
  "edition/Reuse checks the same with the APIs of Effect 4": "actor/declare/Reuse",
  "Effect 4 has no FiberRef that changes at a fork": "durable/actors/FiberRefs",
  "other parts of verify.mjs check the same in the package": "examples released swarm",
  "Effect 4 cannot rename a field of a struct that also has a record": "network/codec/RecordKeys"
}

/** The files in those folders that do run. */
const nevertheless = {
  "cli": "ActorBackups ActorMembers Actors Admin AdminChanges Backup Command Editions Explore FileGuesses Filters " +
    "GraphFormats Guesses Heap Help InputText OwnIndex Ports Removals Settings Usage",
  "examples/agent": "Chat",
  "released": "Data",
  "services/effect-cluster": "ClusterEviction ClusterLocks"
}

/** The gate runs the files of these names that are in `npm test`: the edition itself, and a central law of each part. */
const selected = [
  "edition",
  "actor/Lifecycle actor/Messaging actor/Remote actor/Supervision",
  "network/FaultInjection network/Tcp storage/Absence node/ProtocolNode",
  "services/WireFormats services/commit/TwoPhaseCommit services/key-value/KeyValue services/lock/DistributedLock",
  "services/consensus/replica/ReplicatedStateMachine services/consensus/replica/upgrade/Upgrading",
  "services/consensus/shared-log/MemoryLog",
  "cluster/Settings durable/actors/Outbox durable/actors/Steps durable/actors/transactions/Laws",
  "durable/workflows/Activities durable/gateway/ClientCalls embedding lab/testing/ActorTest"
].flatMap((names) => names.split(" "))

const isIn = (file, names) => names.some((name) => file.startsWith(`test/${name}/`) || file.startsWith(`test/${name}.`))

/** Throws if a name has no file, so that no list outlives its tests. */
const filesOf = (names, files, kind = "a test file") => {
  const absent = names.find((name) => !files.some((file) => isIn(file, [name])))
  if (absent !== undefined) {
    throw new Error(`${absent} is not ${kind} any more. Change its entry in scripts/effect4/verify/tests.mjs`)
  }
  return files.filter((file) => isIn(file, names))
}

/** Whether a test needs real servers, or the built packages. */
export const isLive = (file) => /\.(live|alone)\.test\.ts$/.test(file)

const allFiles = () =>
  readdirSync(join(staged, "test"), { recursive: true })
    .map((file) => `test/${file.split(sep).join("/")}`).filter((file) => file.endsWith(".test.ts"))

/** Returns the paths of the test files, in all tiers. */
export const testFiles = () => {
  const all = allFiles()
  const excluded = filesOf(Object.values(exceptions).flatMap((names) => names.split(" ")), all)
  const named = filesOf(
    Object.entries(nevertheless).flatMap(([folder, names]) => names.split(" ").map((name) => `${folder}/${name}`)),
    all
  )
  return all.filter((file) => named.includes(file) || !excluded.includes(file))
}

/** Returns the paths of the test files that the gate runs. */
export const selection = () =>
  filesOf(selected, testFiles().filter((file) => !isLive(file) && !file.includes(".slow.")), "in `npm test`")

/** Returns a line for each reason that keeps files of a folder from running. */
export const omissionsIn = (folder) => {
  const running = testFiles()
  const omitted = allFiles().filter((file) => file.startsWith(folder) && !running.includes(file))
  return Object.entries(exceptions).flatMap(([reason, names]) => {
    const { length } = omitted.filter((file) => isIn(file, names.split(" ")))
    return length === 0 ? [] : [`SKIPPED on Effect 4: ${length} of the files in ${folder}, because ${reason}`]
  })
}
