/**
 * `synod admin check DIR` says whether a member could start from a data folder, and what the folder holds. It changes
 * nothing.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { basename, join } from "node:path"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { fileIn } from "../../../services/consensus/internal/replica/disk/lmdb/check.js"
import { journal, readIdentity } from "../../../services/key-value/internal/identityFile.js"
import type { Inspected, Owner } from "../../../services/key-value/internal/inspection.js"
import { inspect, inspectFiles } from "../../../services/key-value/internal/inspection.js"
import { isData, statesName } from "../../../storage/internal/FileStorage.js"
import { nodeFileSystem, statOf } from "../../../storage/internal/FileSystem.js"
import { getFolderHeader } from "../../../storage/internal/Format.js"
import { indexOf, readIfThere } from "../../../storage/internal/Recovery.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { printJson, printLine } from "../../Output.js"
import { refuseUnfinished } from "./folder.js"

/** How often a folder is read again that has changed meanwhile. */
const attempts = 8

const { readdir } = nodeFileSystem

export const check = (folder: string, json: boolean): Effect.Effect<void, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const refuse = (reason: string) => new BadInput({ message: `${folder}: ${reason}` })
    const step = <A>(run: () => Promise<A>) =>
      Effect.tryPromise({ try: run, catch: (error) => refuse(reasonOf(error)) })
    const failed = (problem: string, owner?: { readonly node: string; readonly cluster: string }) => {
      if (json) printJson({ folder, ...owner, isWhole: false, problem })
      else printLine(`${folder}: no member can start from it: ${problem}`)
      return new CheckFailed({ message: `${folder} is damaged` })
    }
    yield* refuseUnfinished(folder)
    /** Reads the folder of one journal, again if its member has changed it meanwhile. */
    const read = <A>(name: string, inspect: (owner: Omit<Owner, "directory">) => Effect.Effect<A, string>) =>
      Effect.gen(function*() {
        const files = join(folder, name)
        const bytes = yield* step(() => readIfThere(nodeFileSystem, join(files, "HEADER")))
        const header = bytes && getFolderHeader(bytes)
        if (header === undefined) return yield* failed(`${join(files, "HEADER")} is missing or damaged`)
        const cluster = name === journal ? header.cluster.replace(/\/key-value$/, "") : header.cluster
        const owner = { node: header.node, cluster }
        /** The problem of the last attempt, during which the folder has changed. */
        let earlier: string | undefined
        /** Damage stays the same while a member writes. */
        let repeats = 0
        const look = Effect.gen(function*() {
          const before = yield* step(() => fingerprint(files))
          const found = yield* Effect.result(inspect({ ...owner, isRunning: earlier !== undefined }))
          const isSettled = Result.isSuccess(found) || (found.failure === earlier && ++repeats >= 2) ||
            before === (yield* step(() => fingerprint(files)))
          if (Result.isFailure(found)) earlier = found.failure
          return { found, isSettled }
        })
        const { found, isSettled } = yield* Effect.repeat(look, { until: (one) => one.isSettled, times: attempts - 1 })
        if (!isSettled) yield* refuse("a running member keeps changing it; stop the member, or check a copy")
        if (Result.isFailure(found)) return yield* failed(found.failure, owner)
        return { owner, found: found.success }
      })
    const names = yield* step(() => readdir(folder))
    const journals = yield* step(() => otherJournals(folder, names))
    if (journals.length === 0 && !names.includes(journal)) {
      return yield* refuse("is not a data folder of `synod node` or of `Storage.layerFile`")
    }
    const store = names.includes(journal)
      ? yield* read(journal, (owner) =>
        Effect.andThen(
          Effect.mapError(readIdentity(folder), ({ message }) => message),
          inspect({ ...owner, directory: folder })
        ))
      : undefined
    for (const name of journals) yield* read(name, (owner) => inspectFiles({ ...owner, directory: join(folder, name) }))
    if (json) {
      return printJson({
        folder,
        ...store?.owner,
        isWhole: true,
        ...store?.found,
        ...journals.length > 0 && { journals }
      })
    }
    if (store !== undefined) { for (const line of describe(store.found, store.owner)) printLine(line) }
    for (const name of journals) printLine(`${join(folder, name)}: its files match their checksums`)
    if (journals.length > 0) printLine("not checked: Schemas, missing packs and states, and engines other than DiskMap")
  })

/** The folders of all journals except that of the store. A journal without a name is in the data folder itself. */
const otherJournals = async (folder: string, names: ReadonlyArray<string>): Promise<ReadonlyArray<string>> => {
  const isJournal = names.some((name) => name === "HEADER" || indexOf(name) !== undefined)
  const found = isJournal && basename(folder) !== journal ? ["."] : []
  for (const name of names.filter((name) => name.startsWith("journal-") && name !== journal).toSorted()) {
    // a crash during the first start may have left no data
    if ((await readdir(join(folder, name))).some((file) => file === "HEADER" || isData(file))) found.push(name)
  }
  return found
}

const describe = (
  { algorithm, content, entries, members, state }: Inspected,
  { cluster, node }: { readonly node: string; readonly cluster: string }
): ReadonlyArray<string> => [
  `whole: a member can start from it`,
  `${node} of the cluster ${cluster}, with ${algorithm}; voters: ${members.join(", ")}`,
  ...content === undefined
    ? []
    : [`${content.keys} keys at revision ${content.revision}; ${entries} log entries after the snapshot`],
  ...state === undefined
    ? []
    : [`${state.keys} keys on disk at log index ${state.index}; ${entries} log entries after the snapshot`],
  ...state?.hasChecksums === false
    ? ["the rows have no checksums until the next start; only their structure was checked"]
    : []
]

/** The names, sizes and times of the files. It differs if a member has written meanwhile. */
const fingerprint = async (folder: string): Promise<string> => {
  const states = await readdir(join(folder, statesName)).catch(() => [])
  const paths = [
    // an idle member also renews the time of its lock
    ...(await readdir(folder)).filter((name) => !name.startsWith("LOCK.")).map((name) => join(folder, name)),
    ...states.map((name) => fileIn(join(folder, statesName, name)))
  ]
  const found = await Promise.all(
    paths.map((path) => statOf(path).then(({ mtimeMs, size }) => `${path} ${size} ${mtimeMs}`, () => path))
  )
  return found.join("\n")
}
