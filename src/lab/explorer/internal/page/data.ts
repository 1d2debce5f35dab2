/** The data for the script of a page. Equal value trees are stored once. */
import type { Trace } from "../../Trace.js"
import { answerLines, changes } from "../../Trace.js"
import type { Value } from "../../Value.js"
import { text, view } from "../../Value.js"
import { firstViolations } from "../claims.js"
import { cut } from "./markup.js"

/** A tree in the pool. A leaf is its text. Any other tree is its kind, followed by the indices of its children. */
type Node = string | ReadonlyArray<string | number>

/** Maximum length of a label, and of each side of a change. Values in the state are not shortened. */
const limit = 1_000
const side = 300

export interface Data {
  /** For a place in a state space: the numbers of its choices, one per step. The page then opens at the last step. */
  readonly path: ReadonlyArray<number> | null
  /** The step at which the page opens otherwise. */
  readonly first: number
  /** The first step that violates each invariant. */
  readonly violations: ReadonlyArray<readonly [name: string, step: number]>
  readonly pool: ReadonlyArray<Node>
  readonly steps: ReadonlyArray<{
    readonly label: string
    readonly state: ReadonlyArray<readonly [name: string, tree: number]>
    readonly changes: ReadonlyArray<readonly [path: string, before: string | null, after: string | null]>
    readonly answers: ReadonlyArray<string>
    readonly claims: ReadonlyArray<
      readonly [name: string, holds: boolean, isInvariant: boolean, thrown: string | null, explanation: string | null]
    >
  }>
  readonly messages: ReadonlyArray<
    readonly [from: string, to: string, tree: number, sent: number, ended: number, fate: string, isCopy: boolean]
  >
}

export const dataOf = (trace: Trace, path?: ReadonlyArray<number> | undefined): Data => {
  const pool = new Pool()
  const shown = (value: Value | undefined): string | null => value === undefined ? null : cut(text(value), side)
  return {
    path: path ?? null,
    first: trace.failsAt ?? 0,
    violations: [...firstViolations(trace.steps)],
    pool: pool.nodes,
    steps: trace.steps.map(({ claims, label, state }, i) => ({
      label: cut(label, limit),
      state: state.map(({ name, value }) => [name, pool.place(value)] as const),
      changes: changes(trace, i).map(({ after, before, path }) => [path, shown(before), shown(after)] as const),
      answers: answerLines(trace.steps[i]!).map((line) => cut(line, limit)),
      claims: claims.map(({ explanation = null, holds, isInvariant, name, thrown }) =>
        [name, holds, isInvariant, thrown === undefined ? null : cut(thrown, side), explanation] as const
      )
    })),
    messages: trace.messages.map(({ content, ended, fate, from, isCopy, sent, to }) =>
      [from, to, pool.place(content), sent, ended ?? -1, fate, isCopy] as const
    )
  }
}

class Pool {
  readonly nodes: Array<Node> = []
  private readonly indexes = new Map<string, number>()

  place(value: Value): number {
    const node = this.nodeOf(value)
    const key = JSON.stringify(node)
    const found = this.indexes.get(key)
    if (found !== undefined) return found
    this.indexes.set(key, this.nodes.length)
    return this.nodes.push(node) - 1
  }

  private nodeOf(value: Value): Node {
    const shape = view(value)
    switch (shape._tag) {
      case "Leaf":
        return shape.text
      case "List":
      case "Set":
        return [shape._tag, ...shape.items.map((item) => this.place(item))]
      case "Map":
        return [shape._tag, ...shape.entries.flatMap(([key, item]) => [this.place(key), this.place(item)])]
      case "Record":
        return [shape._tag, ...shape.fields.flatMap(([name, item]) => [name, this.place(item)])]
    }
  }
}
