/**
 * Merges sorted runs with a loser tree, which needs one comparison for each level and value. A tie goes to the earlier
 * run, so the merge is stable.
 *
 * Source: Knuth, The Art of Computer Programming 3, 5.4.1.
 *
 * @since 0.1.0
 */
import type { Order } from "./Splitters.js"

/**
 * A tournament of `count` runs. `beats(a, b)`, for a < b, says whether the first value of run a comes before that of
 * run b. A finished run loses to all others.
 *
 * @since 0.1.0
 * @category models
 */
export class LoserTree {
  /** The winner is at 0. Each inner node has the run that lost there. */
  private readonly nodes: Int32Array
  private readonly beats: (a: number, b: number) => boolean

  constructor(private readonly count: number, beats: (a: number, b: number) => boolean) {
    this.beats = (a, b) => a < b ? beats(a, b) : !beats(b, a)
    this.nodes = new Int32Array(Math.max(1, count))
    if (count > 1) this.nodes[0] = this.play(1)
  }

  /** The run with the first value. */
  get winner(): number {
    return this.nodes[0]!
  }

  /** Finds the next winner after the first value was taken. */
  advance(): void {
    const { beats, nodes } = this
    let winner = nodes[0]!
    for (let at = (winner + this.count) >> 1; at > 0; at >>= 1) {
      const loser = nodes[at]!
      if (beats(winner, loser)) continue
      nodes[at] = winner
      winner = loser
    }
    nodes[0] = winner
  }

  private play(at: number): number {
    if (at >= this.count) return at - this.count
    const left = this.play(2 * at)
    const right = this.play(2 * at + 1)
    const isLeft = this.beats(left, right)
    this.nodes[at] = isLeft ? right : left
    return isLeft ? left : right
  }
}

/**
 * Returns all values of sorted runs in order. Equal values keep the order of the runs.
 *
 * @since 0.1.0
 * @category constructors
 */
export const merge = <A>(runs: ReadonlyArray<ReadonlyArray<A>>, order: Order<A>): ReadonlyArray<A> => {
  const heads = runs.map(() => 0)
  const tree = new LoserTree(runs.length, (a, b) => {
    const [left, right] = [runs[a]!, runs[b]!]
    if (heads[a]! >= left.length) return false
    return heads[b]! >= right.length || order(left[heads[a]!]!, right[heads[b]!]!) <= 0
  })
  const size = runs.reduce((sum, { length }) => sum + length, 0)
  return Array.from({ length: size }, () => {
    const { winner } = tree
    const value = runs[winner]![heads[winner]!++]!
    tree.advance()
    return value
  })
}
