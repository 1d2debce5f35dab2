/** The handlers that ignore an interruption. Nothing can end them, so a node that has logged this may leave them behind. */
import * as Fiber from "effect/Fiber"

type AnyFiber = NonNullable<ReturnType<typeof Fiber.getCurrent>>

export class Stubborn {
  private readonly fibers = new Map<string, ReadonlyArray<AnyFiber>>()
  private readonly warned = new Set<string>()

  /** Called in the fiber of such a handler. */
  enter(node: string): void {
    this.fibers.set(node, [...this.fibers.get(node) ?? [], Fiber.getCurrent()!])
  }

  onLog(node: string, text: string): void {
    if (text.includes("ignores its interruption")) this.warned.add(node)
  }

  onStart(node: string): void {
    this.fibers.delete(node)
    this.warned.delete(node)
  }

  /** Whether they are all of the fibers that a node has left. */
  explain(node: string, left: number): boolean {
    return this.warned.has(node) &&
      this.fibers.get(node)?.filter((one) => one.pollUnsafe() === undefined).length === left
  }
}
