/**
 * Decides which store the settings of a node mean. The rules are the same for a
 * folder and for a schema. Nothing is written before they have passed.
 */
import { visible } from "../../../core/internal/settingText.js"
import { readSetting } from "../../input/settings.js"
import { byOption, type Reading } from "./written.js"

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

  constructor(readonly reading: Reading) {}

  /** Refuses a folder or a schema if its setting may as well mean another one that has a store. */
  checkPlace({ describe, hasStore, near, setting }: Places, meant: string): void {
    const origin = this.reading.origins[setting]
    if (origin === undefined) return
    const others = [this.reading.literals[setting] ?? meant, ...hasStore(meant) ? [] : near(meant)]
    const other = others.find((name) => describe(name) !== describe(meant) && hasStore(name))
    if (other === undefined) return
    this.problems.push(
      `${origin} means ${describe(meant)}, but ${
        describe(other)
      } has a store. To open that store, rename it, or take ` +
        `the name ${visible(other)} and ${byOption(setting)}. For another store, write ${origin} without quotes, ` +
        "blanks or a byte order mark, and with a name that differs more"
    )
  }

  /** Refuses the name of a node or a cluster if the store records it as it was written. */
  checkName(setting: "id" | "cluster", meant: string, isRecorded: (name: string) => boolean): void {
    const literal = this.reading.literals[setting] ?? meant
    if (literal === meant || !isRecorded(literal)) return
    this.problems.push(
      `${this.reading.origins[setting]} means ${visible(meant)}, but the store records the name ${visible(literal)}: ` +
        `${byOption(setting)}, or in the file of --config`
    )
  }
}
