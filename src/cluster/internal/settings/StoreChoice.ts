/**
 * Decides which store the settings of a node mean, and whether the node may create it. The rules are the same for a
 * folder and for a schema. Nothing is written before they have passed.
 */
import { visible } from "../../../core/internal/settingText.js"
import { readSetting } from "../../../input/settings.js"
import type { Reading } from "./written.js"

/** The folders of a machine, or the schemas of a database. */
export interface Places {
  readonly setting: "data" | "postgresSchema"
  readonly hasStore: (name: string) => boolean
  /** Names that may have a store which the operator means by this name. */
  readonly near: (name: string) => ReadonlyArray<string>
  /** Returns the whole name for a message, such as "the folder /srv/data". */
  readonly describe: (name: string) => string
}

/** Whether two names differ only in capitalization, or in what surrounds them. */
export const looksLike = (one: string, other: string): boolean => {
  const [a, b] = [one, other].map((name) => readSetting("word", name))
  return typeof a === "string" && a === b
}

export class StoreChoice {
  readonly problems: Array<string> = []
  readonly warnings: Array<string> = []

  constructor(readonly reading: Reading) {}

  /** Returns the name of the folder or the schema to open. `meant` is the clean form of its setting. */
  place(places: Places, meant: string): string {
    const name = this.spelling(places, meant)
    for (const slip of this.reading.slips) {
      if (places.hasStore(name)) {
        this.warnings.push(`${slip}. The node opens an existing store, so check that it is the one that you mean`)
      } else {this.problems.push(
          `${slip}. These settings lead to no existing store, and the node creates none with them`
        )}
    }
    return name
  }

  private spelling({ describe, hasStore, near, setting }: Places, meant: string): string {
    const [doubt, origin] = [this.reading.doubts[setting], this.reading.origins[setting]]
    if (doubt !== undefined && hasStore(doubt.earlier)) {
      const [earlier, clean] = [describe(doubt.earlier), describe(meant)]
      if (doubt.problem === undefined && earlier === clean) return meant
      if (doubt.problem === undefined && hasStore(meant)) {
        this.problems.push(
          `${doubt.oddity}. Now both ${earlier} and ${clean} have a store. To use the second, write ${origin} in ` +
            `its clean form. To use the first, rename the second to keep it, and start again`
        )
      } else {
        this.warnings.push(
          `${doubt.oddity}. The node opens ${earlier}, because the store is there. To end this warning, stop all ` +
            `nodes that use it, give it a plain name, and write that into ${origin}`
        )
      }
      return doubt.earlier
    }
    if (doubt?.problem !== undefined) {
      this.problems.push(doubt.problem)
    } else if (origin !== undefined && !hasStore(meant)) {
      const other = near(meant).find(hasStore)
      if (other === undefined) return meant
      this.problems.push(
        `${origin} names ${describe(meant)}, which has no store, but ${describe(other)} has one. To open that ` +
          `store, set ${origin} to the text ${visible(other)}. For a second store, choose a name that differs more`
      )
    }
    return meant
  }

  /** Returns the name of the node or of its cluster. `isRecorded` tells whether the store belongs to a name. */
  identity(setting: "id" | "cluster", meant: string, isRecorded: (name: string) => boolean): string {
    const doubt = this.reading.doubts[setting]
    if (doubt === undefined) return meant
    if (!isRecorded(doubt.earlier)) {
      if (doubt.problem !== undefined) this.problems.push(doubt.problem)
      return meant
    }
    this.warnings.push(
      `${doubt.oddity}. The store records the name ${
        visible(doubt.earlier)
      }, so the node keeps it. To give that name to a ` +
        `node with an empty folder, use the option ${setting} in its code or in its configuration file`
    )
    return doubt.earlier
  }

  /** Refuses to create a store. */
  forbid(place: string, otherwise = ""): void {
    const setting = this.reading.origins.create ?? "the option create"
    this.problems.push(
      `${place} has no store, and ${setting} is false. If the data should be there, correct the setting that ` +
        `names it, or restore a backup. ${otherwise}For the first start of a new store, set ${setting} to true once`
    )
  }
}

/** The warning of a node that creates a store. */
export const creating = (place: string, joins = false): string =>
  joins
    ? `${place} has no store, so this node creates one, and copies the data of the cluster that it joins`
    : `${place} has no store, so this node creates a new, empty one. If you expected data there, stop the ` +
      "node and check its settings. SYNOD_CREATE=false forbids a new store"
