/**
 * The dispatcher of a run with a `RankedOrder`. Each message gets a task of its own, so that one actor can be slower
 * than the others. When ranks no longer decide, actors go back to the queue of the usual dispatcher.
 */
import type { Turns } from "../../../../actor/Dispatcher.js"
import type { CellImpl } from "../../../../actor/internal/CellImpl.js"
import { DispatchLoop } from "../../../../actor/internal/DispatchLoop.js"
import type { Steering } from "../Order.js"

export class ActorTasks extends DispatchLoop {
  /** The number of actors that wait for their task. */
  private tasks = 0

  constructor(
    turns: Turns,
    private readonly steering: Steering,
    private readonly addTask: (run: () => void, actor: CellImpl) => void
  ) {
    super(turns)
    steering.onActorSystem()
  }

  override get length(): number {
    return super.length + this.tasks
  }

  override schedule(actor: CellImpl): void {
    if (!this.steering.isActive) return super.schedule(actor)
    this.tasks++
    this.addTask(() => {
      this.tasks--
      actor.run(1)
      if (actor.endBatch()) this.schedule(actor)
    }, actor)
  }
}
