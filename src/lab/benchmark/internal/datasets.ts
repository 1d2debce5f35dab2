/** Datasets that all nodes of a benchmark share. A simulation allows no real files, and processes share no memory. */
import * as Effect from "effect/Effect"
import { resolve } from "node:path"
import * as Datasets from "../../../services/algorithms/Datasets.js"
import * as Globals from "../../testing/internal/Globals.js"

const memory = Datasets.memory()

let folder: string | undefined

/** Gives relative names a folder, for the rest of this process. */
export const keepDatasetsIn = (path: string): void => {
  folder = path
}

const placed = (name: string): string => folder === undefined ? name : resolve(folder, name)

const use = <A, E>(f: (datasets: Datasets.Datasets) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.suspend(() => f(Globals.current() === undefined ? Datasets.files : memory))

/**
 * Datasets that all nodes share, as `DistributedSort` needs them: in memory on simulated nodes, and files elsewhere.
 * On processes, a relative name is in the temporary folder of the run.
 *
 * @since 0.8.0
 * @category services
 */
export const datasets: Datasets.Datasets = {
  size: (name) => use((own) => own.size(placed(name))),
  read: (name, at, length, room) => use((own) => own.read(placed(name), at, length, room)),
  allocate: (name, bytes) => use((own) => own.allocate(placed(name), bytes)),
  write: (name, at, bytes) => use((own) => own.write(placed(name), at, bytes)),
  rename: (from, to) => use((own) => own.rename(placed(from), placed(to))),
  remove: (name) => use((own) => own.remove(placed(name)))
}
