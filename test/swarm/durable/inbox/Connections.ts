/**
 * Carries statements from the nodes to the application's database. A statement that has left its node takes effect whatever
 * becomes of that node. Until the healing some are slow, and some fail: before their effect, after it, or with an effect that
 * comes later.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { SqlError } from "effect/sql/SqlError"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import { sqlError } from "../../../../src/postgres/client.js"
import type { Stage } from "../Setting.js"

const fates = ["is lost", "loses its answer", "takes effect late"] as const

export const eventsOf = (what: string) => fates.map((fate) => `inbox: ${what} ${fate}`)

export const lost = Exit.fail(sqlError("a planted loss of the connection"))

export class Connections {
  /** Statements from before a restore have no effect after it. */
  private restores = 0
  private readonly usualMillis: number
  private readonly tail: number
  private readonly loss: number

  constructor(private readonly stage: Stage) {
    const { allows, draws } = stage
    this.usualMillis = draws.size(1, 40)
    this.tail = allows("slow database") ? draws.pick([0.01, 0.05]) : 0
    this.loss = allows("failing database") ? draws.pick([0.02, 0.1]) : 0
  }

  /** `what` names the statement among the rare events. `onLoss` is called if its connection breaks. */
  send<A>(
    process: Process,
    what: string,
    run: () => Exit.Exit<A, SqlError>,
    onLoss?: () => void
  ): Effect.Effect<A, SqlError> {
    const { after, count, draws, isHealed, setting: { tempo } } = this.stage
    return Effect.callback<A, SqlError>((resume) => {
      const { restores } = this
      const execute = () => restores === this.restores ? run() : lost
      const reply = (exit: Exit.Exit<A, SqlError>) => after(this.delay(), () => process.enter(() => resume(exit)))
      const arrive = (): void => {
        if (isHealed() || !draws.chance(this.loss)) return reply(execute())
        const fate = draws.pick(fates)
        count(`inbox: ${what} ${fate}`)
        if (fate === "loses its answer") execute()
        if (fate === "takes effect late") after(draws.size(tempo / 20, 8 * tempo), execute)
        onLoss?.()
        reply(lost)
      }
      if (process.state !== "ended") process.emit(() => after(this.delay(), arrive))
    })
  }

  onRestore(): void {
    this.restores++
  }

  private delay(): number {
    const { draws, isHealed, setting: { tempo } } = this.stage
    if (isHealed() || !draws.chance(this.tail)) return draws.between(0, this.usualMillis)
    return draws.size(this.usualMillis, 12 * tempo)
  }
}
