/**
 * Executes committed operations in the order of the log, exactly once per session and sequence, even if a command was
 * proposed several times.
 *
 * @since 0.1.0
 */
import * as Sessions from "./Sessions.js"
import type { Applied, Operation, Reply, StateMachine } from "./Types.js"

/**
 * A state machine and its sessions while a series of entries is applied to them.
 *
 * @since 0.1.0
 * @category models
 */
export class Execution<S, C, R> {
  private readonly table: Sessions.Draft<R>

  constructor(
    private readonly config: Sessions.Limits & { readonly machine: StateMachine<S, C, R> },
    /** Use it only after the last entry (`StateMachine.apply`). */
    public state: S,
    sessions: Sessions.Sessions<R>,
    /** Receives each command that was executed. Commands that were executed before are not repeated. */
    private readonly now: { emit(event: Applied<C, R>): void },
    private readonly series: object = {}
  ) {
    this.table = new Sessions.Draft(sessions, config)
  }

  /** The sessions after the executed entries. */
  get sessions(): Sessions.Sessions<R> {
    return this.table.done()
  }

  /** Executes the operation of the entry at `index`, and returns the answer for the client. */
  run(index: number, operation: Operation<C>): Reply<R> {
    const { table } = this
    if (operation._tag === "OpenSession") {
      table.open(index)
      return { _tag: "SessionOpened", session: index }
    }
    const { command, lowest, sequence, session } = operation
    const seen = table.lookup(session, sequence)
    switch (seen._tag) {
      case "New": {
        const { result, state } = this.config.machine.apply(this.state, command, index, this.series, sequence)
        this.state = state
        table.keep(session, { sequence, index, result }, lowest)
        this.now.emit({ _tag: "Applied", index, command, result })
        return { _tag: "Applied", index, result }
      }
      case "Seen":
        return { _tag: "Applied", index: seen.index, result: seen.result }
      case "Expired":
        return { _tag: "SessionExpired" }
      case "Superseded":
        return { _tag: "SessionSuperseded" }
    }
  }
}
