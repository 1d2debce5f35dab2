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
export type Format = "porcupine-etcd" | "porcupine-kv" | "jepsen-edn" | "isovista" | "synod"

/**
 * All format names.
 *
 * @since 0.1.0
 * @category models
 */
export const formats: ReadonlyArray<Format> = ["porcupine-etcd", "porcupine-kv", "jepsen-edn", "isovista", "synod"]

/**
 * Parses a history. A malformed line gives an `ImportError` with its line number.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import * as Import from "synod/lab/consistency/Import"
 *
 * const imported = Import.parse(readFileSync("history.edn", "utf8"), "jepsen-edn")
 * if (imported instanceof Import.ImportError) console.error(imported.message)
 * ```
 *
 * @since 0.1.0
 * @category importing
 */
export const parse = (text: string, format: Format): Imported | ImportError => importers[format](text)

/**
 * Like `parse`, but can be interrupted: every 64 lines it calls `isInterrupted`, and throws `Exhausted` if that returns
 * true.
 *
 * @internal
 */
export const parseWithin = (
  text: string,
  format: Format,
  isInterrupted: (() => boolean) | undefined
): Imported | ImportError => {
  const spending = new Spending(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, isInterrupted)
  return importers[format](text, () => spending.poll(64))
}

const importers: { readonly [format in Format]: (text: string, poll?: Poll) => Imported | ImportError } = {
  "porcupine-etcd": PorcupineEtcd.parse,
  "porcupine-kv": PorcupineKv.parse,
  "jepsen-edn": JepsenEdn.parse,
  isovista: Isovista.parse,
  synod: Synod.parse
}

/**
 * Writes a history in the `synod` format.
 *
 * @example
 * ```ts
 * import { readFileSync, writeFileSync } from "node:fs"
 * import * as Import from "synod/lab/consistency/Import"
 *
 * const imported = Import.parse(readFileSync("history.edn", "utf8"), "jepsen-edn")
 * if (imported instanceof Import.ImportError) throw imported
 * writeFileSync("history.jsonl", Import.toSynod(imported.history))
 * ```
 *
 * @since 0.1.0
 * @category exporting
 */
export const toSynod = Synod.format
