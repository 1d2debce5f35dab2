/**
 * Parses histories from text, in any of the supported formats.
 *
 * @since 0.1.0
 */
import * as Isovista from "./importers/Isovista.js"
import * as JepsenEdn from "./importers/JepsenEdn.js"
import * as PorcupineEtcd from "./importers/PorcupineEtcd.js"
import * as PorcupineKv from "./importers/PorcupineKv.js"
import { type Imported, ImportError, type Input, type Poll } from "./importers/Source.js"
import * as Synod from "./importers/Synod.js"
import { Spending } from "./internal/dataflow.js"

export { type Imported, ImportError, type Input }

/**
 * The names of the formats, as in `synod check-history --format`.
 *
 * @since 0.1.0
 * @category models
 */
export type Format = "porcupine-etcd" | "porcupine-kv" | "jepsen-edn" | "jepsen-json" | "isovista" | "synod"

/**
 * All format names.
 *
 * @since 0.1.0
 * @category models
 */
export const formats: ReadonlyArray<Format> = [
  "porcupine-etcd",
  "porcupine-kv",
  "jepsen-edn",
  "jepsen-json",
  "isovista",
  "synod"
]

/**
 * Parses a history. A malformed line gives an `ImportError` with its line number. Jepsen's workloads on containers,
 * counters and locks need `model`, a name of `CheckFile.models`, because `:add` and `:read` have several meanings.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import { HistoryImport } from "synod/lab"
 *
 * const imported = HistoryImport.parse(readFileSync("history.edn", "utf8"), "jepsen-edn")
 * if (imported instanceof HistoryImport.ImportError) console.error(imported.message)
 * ```
 *
 * @since 0.1.0
 * @category importing
 */
export const parse = (text: string, format: Format, model = "kv"): Imported | ImportError =>
  importers[format](text, undefined, model)

/**
 * Like `parse`, but can be interrupted: every 64 lines it calls `isInterrupted`, and throws `Exhausted` if that returns
 * true.
 *
 * @internal
 */
export const parseWithin = (
  text: string,
  format: Format,
  isInterrupted: (() => boolean) | undefined,
  model = "kv"
): Imported | ImportError => {
  const spending = new Spending(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, isInterrupted)
  return importers[format](text, () => spending.poll(64), model)
}

const importers: {
  readonly [format in Format]: (text: string, poll: Poll | undefined, model: string) => Imported | ImportError
} = {
  "porcupine-etcd": PorcupineEtcd.parse,
  "porcupine-kv": PorcupineKv.parse,
  "jepsen-edn": (text, poll, model) => JepsenEdn.parseWorkload(text, "edn", model, poll),
  "jepsen-json": (text, poll, model) => JepsenEdn.parseWorkload(text, "json", model, poll),
  isovista: Isovista.parse,
  synod: Synod.parse
}

/**
 * Writes a history in the `synod` format.
 *
 * @example
 * ```ts
 * import { readFileSync, writeFileSync } from "node:fs"
 * import { HistoryImport } from "synod/lab"
 *
 * const imported = HistoryImport.parse(readFileSync("history.edn", "utf8"), "jepsen-edn")
 * if (imported instanceof HistoryImport.ImportError) throw imported
 * writeFileSync("history.jsonl", HistoryImport.toSynod(imported.history))
 * ```
 *
 * @since 0.1.0
 * @category exporting
 */
export const toSynod = Synod.format
