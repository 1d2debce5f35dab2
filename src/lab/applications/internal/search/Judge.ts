/** Decides the claims in one state. A claim runs once for each combination of the cells that it can see. */
import type { Claim } from "../Application.js"
import type { Cells } from "../rules/cells.js"
import { Move } from "../rules/Move.js"
import { obstacleOf } from "../rules/rules.js"
import { isVisible, truthOf, viewOf } from "../view.js"
import { asymmetry, type Symmetry } from "./Symmetry.js"
import type { World, Worlds } from "./Worlds.js"
import { WorldTable } from "./WorldTable.js"

export interface Violation {
  readonly name: string
  readonly reason?: string | undefined
}

export class Judge {
  /** The claims that were true somewhere. */
  readonly witnessed = new Set<Claim>()
  private readonly views = new WorldTable()
  private readonly truths: ReadonlyMap<Claim, Map<number, boolean | string>>

  constructor(private readonly worlds: Worlds, private readonly symmetry: Symmetry) {
    this.truths = new Map(worlds.runner.application.claims.map((claim) => [claim, new Map()]))
  }

  viewNumberOf(world: World): number {
    return this.views.numberOf(world.filter((cell) => isVisible(this.worlds.cells[cell]!.kind)))
  }

  truthOf(claim: Claim, view: number): boolean | string {
    const { symmetry, views, worlds: { cells, runner } } = this
    const truths = this.truths.get(claim)!
    const known = truths.get(view)
    if (known !== undefined) return known
    const world = views.worldOf(view)
    const results = [world, ...symmetry.exchanges.map((exchange) => exchange.world(world))].map((one) => {
      const seen = viewOf(runner.application, one.map((cell) => cells[cell]!))
      const truth = runner.pure(`the claim "${claim.name}"`, () => truthOf(claim, seen))
      truths.set(views.numberOf(one), truth)
      return truth === true
    })
    if (results.includes(true)) this.witnessed.add(claim)
    if (claim.kind !== "sometimes" && results.includes(!results[0])) throw asymmetry(`the claim "${claim.name}"`)
    return truths.get(view)!
  }

  /** `isEnd` says that a run can stay in this state for ever. */
  violationsOf(world: World, isEnd: boolean): ReadonlyArray<Violation> {
    const { cells, runner } = this.worlds
    const view = this.viewNumberOf(world)
    const found: Array<Violation> = []
    for (const claim of runner.application.claims) {
      const { kind, name } = claim
      if (kind === "sometimes" ? this.witnessed.has(claim) : kind !== "always" && !isEnd) continue
      const truth = this.truthOf(claim, view)
      if (typeof truth === "string") found.push({ name, reason: truth })
      else if (!truth && kind !== "sometimes") found.push({ name })
    }
    for (const cell of world) {
      const { kind, name, value } = cells[cell]!
      if (kind === "problem") found.push({ name: `no ${name}`, reason: String(value) })
      if (kind !== "task" || !isEnd || runner.application.allow.includes("deadlocks")) continue
      const reason = obstacleOf(new Move(runner, () => undefined, []), value as Cells["task"]) // it has that kind
      if (reason !== undefined) found.push({ name: "no deadlocks", reason })
    }
    return found
  }
}
