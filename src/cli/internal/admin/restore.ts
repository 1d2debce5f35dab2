/**
 * `synod admin restore FILE` makes the data folder of a member of a new cluster from a backup.
 *
 * The new cluster has a name of its own. Members of different clusters do not connect, and none opens the data of the
 * other, so the new one cannot join the old one by accident.
 */
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { printedOptions } from "../../../cluster/input/printedCommand.js"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { openBackup } from "../../../cluster/internal/backup/open.js"
import { checkCluster } from "../../../server/config.js"
import type { Bootstrap } from "../../../services/key-value/internal/bootstrap.js"
import { bootstrapStore } from "../../../services/key-value/internal/bootstrap.js"
import { journal, writeIdentity } from "../../../services/key-value/internal/identityFile.js"
import { nodeFileSystem, removeAll, removeEmpty, syncDirectory } from "../../../storage/internal/FileSystem.js"
import * as Storage from "../../../storage/Storage.js"
import type { StorageError } from "../../../storage/StorageError.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import { printJson, printLine } from "../../Output.js"
import { stopSignal } from "../process/signals.js"
import { badInputOf, ignored, readBackup, unconfirmedNote } from "./backupReader.js"
import { unfinished } from "./folder.js"
import { refuseSlowClock } from "./slowClock.js"

interface Options extends Bootstrap {
  readonly data: string
  readonly json: boolean
}

export const restore = (file: string, options: Options): Effect.Effect<void, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const { cluster, data, json, node, nodes } = options
    const refuse = (message: string) => new BadInput({ message })
    if (!nodes.includes(node)) yield* refuse(`--peers does not name ${JSON.stringify(node)}, which --id names`)
    yield* checkCluster(cluster)
    const pieces = yield* Effect.mapError(openBackup(file, "server", "repeatedly"), badInputOf(file))
    // the whole file is checked before anything is written
    const head = yield* readBackup(file, pieces, ignored)
    if (head.cluster === cluster) {
      yield* refuse(
        `--cluster: the backup is of the cluster ${JSON.stringify(cluster)}; give the new one another name, so that ` +
          "their members cannot meet"
      )
    }
    const { keys, revision, sha256 } = head
    yield* refuseSlowClock(revision)
    const changed = refuse(`${file} has changed during the restore`)
    const write = bootstrapStore(
      options,
      (sink) => Effect.filterOrFail(readBackup(file, pieces, sink), (again) => again.sha256 === sha256, () => changed)
    )
    const backup = { sha256, revision, members: nodes.toSorted() }
    yield* fillFolder(data, Effect.andThen(write, writeIdentity(join(data, unfinished), { backup })))
    if (json) return printJson({ data, node, cluster, nodes, keys, revision })
    printLine(`${data}: ${keys} keys at revision ${revision}, for ${node} of the new cluster ${cluster}`)
    if (head.log !== undefined && head.log.unconfirmed > 0) printLine(unconfirmedNote(head.log.unconfirmed))
    if (nodes.length > 1) printLine(`Restore the same file for ${nodes.filter((id) => id !== node).join(", ")}.`)
    printLine(`Then start each member with ${printedOptions({ cluster })}.`)
  }).pipe(Effect.scoped)

/** Lets `write` fill a folder that is empty or does not exist. If it fails, the folder is as before. */
const fillFolder = (
  data: string,
  write: Effect.Effect<void, BadInput | StorageError, Storage.Storage>
): Effect.Effect<void, BadInput | CheckFailed> =>
  Effect.gen(function*() {
    const failed = (reason: string) => new CheckFailed({ message: `--data: ${data}: ${reason}` })
    // a promise continues after an interruption, so each step ends before the next one begins
    const step = <A>(run: () => Promise<A>) =>
      Effect.uninterruptible(Effect.tryPromise({ try: run, catch: (error) => failed(reasonOf(error)) }))
    const isNew = !(yield* step(async () => nodeFileSystem.exists(data)))
    const found = isNew ? [] : yield* step(() => nodeFileSystem.readdir(data))
    // an interrupted restore may have left the first two, and a volume has the third one
    const isMoved = found.includes(unfinished) && !nodeFileSystem.exists(join(data, unfinished, journal))
    const expected = [unfinished, ...isMoved ? [journal] : [], "lost+found"]
    const other = found.find((name) => !expected.includes(name))
    if (other !== undefined) yield* new BadInput({ message: `--data: ${data} is not empty: it has ${other}` })
    const temporary = join(data, unfinished)
    /** Removes `temporary` last, because no node starts from the folder as long as it exists. */
    const clear = async () => {
      for (const name of [journal, unfinished]) await removeAll(join(data, name))
    }
    const fill = step(() => clear().then(() => nodeFileSystem.mkdir(temporary))).pipe(
      Effect.andThen(write),
      Effect.provide(Storage.layerFile({ directory: temporary })),
      Effect.mapError((error) =>
        error instanceof BadInput || error instanceof CheckFailed
          ? error
          : new CheckFailed({ message: `--data: ${error.message}` })
      ),
      Effect.andThen(step(async () => {
        await nodeFileSystem.rename(join(temporary, journal), join(data, journal))
        await syncDirectory(nodeFileSystem, data)
        await removeAll(temporary)
      }))
    )
    const stopped = Effect.flatMap(stopSignal, (signal) => failed(`was not restored: ${signal}`))
    yield* Effect.onError(
      Effect.raceFirst(fill, stopped),
      () => Effect.ignore(step(() => clear().then(() => isNew ? removeEmpty(data) : undefined)))
    )
  })
