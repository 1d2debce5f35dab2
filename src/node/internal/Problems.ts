/**
 * The lasting conditions of one service that an operator should know, although the service may still serve. Code that
 * logs such a condition also sets it here, and clears it when it ends. A node lists them in its health.
 */
import * as Context from "effect/Context"

export interface Problems {
  /** Replaces the sentence under a key. `undefined` says that the condition has ended. */
  readonly set: (key: string, text: string | undefined) => void
}

export const unread: Problems = { set: () => {} }

/** A node provides it to each service that it starts. Elsewhere, nobody reads the problems. */
export const CurrentProblems = Context.Reference("synod/internal/CurrentProblems", {
  defaultValue: (): Problems => unread
})

/** Further problems of the same service are only in the log. */
const maxProblems = 32

export class ProblemTable implements Problems {
  private readonly texts = new Map<string, string>()

  readonly set = (key: string, text: string | undefined): void => {
    if (text === undefined) this.texts.delete(key)
    else if (this.texts.size < maxProblems || this.texts.has(key)) this.texts.set(key, text)
  }

  get all(): ReadonlyArray<string> {
    return [...this.texts.values()]
  }
}
