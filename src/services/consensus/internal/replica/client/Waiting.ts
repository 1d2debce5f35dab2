/**
 * Commands that a client has not sent yet, in their order.
 *
 * @internal
 */
import type { Operation } from "./Flight.js"

export class Waiting<C, R> {
  /** `operations[i]` waits for `commands[i]`. */
  commands: Array<C> = []
  operations: Array<Operation<R>> = []

  get length(): number {
    return this.operations.length
  }

  push(command: C, operation: Operation<R>): void {
    this.commands.push(command)
    this.operations.push(operation)
  }

  /** Puts commands before all others. */
  restore(commands: ReadonlyArray<C>, operations: ReadonlyArray<Operation<R>>): void {
    this.commands = [...commands, ...this.commands]
    this.operations = [...operations, ...this.operations]
  }

  /** Removes the first commands. */
  drop(count: number): void {
    this.commands = this.commands.slice(count)
    this.operations = this.operations.slice(count)
  }

  /** Moves the smallest commands that have `room` together to another queue. */
  moveSmallest(to: Waiting<C, R>, room: number, sizeOf: (command: C) => number): void {
    const { commands, operations } = this
    const sizes = commands.map(sizeOf)
    const candidates = [...sizes.keys()].filter((i) => sizes[i]! <= room).sort((a, b) => sizes[a]! - sizes[b]!)
    const chosen = new Set(candidates.filter((i) => (room -= sizes[i]!) >= 0))
    this.commands = []
    this.operations = []
    for (const [i, command] of commands.entries()) (chosen.has(i) ? to : this).push(command, operations[i]!)
  }

  /** Removes the commands whose deadline has passed, and returns their operations. */
  expire(now: number): ReadonlyArray<Operation<R>> {
    const { commands, operations } = this
    const expired = operations.filter(({ deadline }) => deadline <= now)
    if (expired.length > 0) {
      this.commands = commands.filter((_, i) => operations[i]!.deadline > now)
      this.operations = operations.filter(({ deadline }) => deadline > now)
    }
    return expired
  }
}
