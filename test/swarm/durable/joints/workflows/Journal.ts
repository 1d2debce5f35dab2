/** What the bodies of workflows have done, as they saw it themselves. The judges take nothing else from the engine but results. */
import type { Run } from "../Feature.js"
import type { Host } from "../Plan.js"
import type { Program } from "./Program.js"
import { Results } from "./Results.js"

/** One run of a body, from its beginning. */
export interface Pass extends Host {
  readonly program: Program
  /** Whether its code has the markers of patches. */
  readonly hasPatches: boolean
}

/**
 * | kind | subject | value |
 * |---|---|---|
 * | `begins` | | |
 * | `asks`, `gets` | a part | its outcome |
 * | `starts`, `recalls` | an attempt of an activity, whose work starts or whose result the body has | |
 * | `calls`, `hears` | a call of an activity | the steps that have answered |
 * | `patches` | a patch that applies | |
 * | `undoes` | an activity | the outcome for which it is compensated |
 */
export interface Note {
  readonly pass: Pass
  readonly kind: "begins" | "asks" | "gets" | "starts" | "recalls" | "calls" | "hears" | "patches" | "undoes"
  readonly subject: string
  readonly value: string
  readonly position: number
  readonly at: number
  /** The number of the last step that had begun. */
  readonly clock: number
  /** False between the beginning of a backup and its restore, because the restored store may or may not have it. */
  readonly isSure: boolean
}

/** Whether anybody but the body itself can see what a note tells. */
export const isVisible = ({ kind }: Pick<Note, "kind">): boolean =>
  kind === "starts" || kind === "calls" || kind === "patches" || kind === "undoes"

export class Journal {
  readonly results = new Results()
  private readonly notes = new Map<Program, Array<Note>>()
  /** Each is given whenever a body asks for the part of its name. */
  readonly cues: Array<{ readonly name: string; readonly give: () => void }> = []

  constructor(private readonly run: Run) {}

  of(program: Program): ReadonlyArray<Note> {
    return this.notes.get(program) ?? []
  }

  /** Returns the position of the note among those of its execution. */
  add(pass: Pass, kind: Note["kind"], subject = "", value = ""): number {
    const { history: { clock, episodes }, stage: { now, tell, violation } } = this.run
    const { process, program } = pass
    const isSure = !episodes.some((one) => one.kind === "restore" && one.to === Infinity)
    const position = this.of(program).length
    if (position === 0) this.notes.set(program, [])
    this.notes.get(program)!.push({ pass, kind, subject, value, position, at: now(), clock, isSure })
    tell(`execution ${program.number} at ${process.name} ${kind} ${subject}${value && `: ${value}`}`)
    const ahead = isVisible({ kind }) &&
      this.of(program).find((one) =>
        one.pass === pass && one.kind === "recalls" && this.results.isAheadAt(process, one.value)
      )
    if (ahead) violation("nothing follows a result before it is durable", `${kind} ${subject} after ${ahead.value}`)
    for (const { give, name } of this.cues) if (kind === "asks" && name === subject) give()
    return position
  }
}
