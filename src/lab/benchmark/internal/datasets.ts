/** Datasets that all nodes of a benchmark share. A simulation allows no real files, and processes share no memory. */
import * as Effect from "effect/Effect"
import * as Datasets from "../../../services/Datasets.js"
import * as Globals from "../../testing/internal/Globals.js"

const memory = Datasets.memory()

const use = <A, E>(f: (datasets: Datasets.Datasets) => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.suspend(() => f(Globals.current() === undefined ? Datasets.files : memory))

/**
 * Datasets that all nodes share, as `DistributedSort` needs them: in memory on simulated nodes, and files elsewhere.
 *
 * @since 0.8.0
 * @category services
 */
export const datasets: Datasets.Datasets = {
  size: (name) => use((own) => own.size(name)),
  read: (name, at, length, room) => use((own) => own.read(name, at, length, room)),
  allocate: (name, bytes) => use((own) => own.allocate(name, bytes)),
  write: (name, at, bytes) => use((own) => own.write(name, at, bytes)),
  rename: (from, to) => use((own) => own.rename(from, to)),
  remove: (name) => use((own) => own.remove(name))
}
