/**
 * The durable races of a run. While one is open, a replay repeats its branches like any other code. Once its result is stored,
 * Effect skips the branches, so a replay must know which recorded work belongs to them.
 *
 * Effect gives the branches a copy of the instance, and tells the engine nothing else. So the instance gets a getter, whose value
 * the copy keeps.
 */
import * as Fiber from "effect/Fiber"
import { countFinalizers, type Instance } from "../effectWorkflows.js"
import type { Turn } from "../execution/data.js"

/** The keys of the races around a place in the body, the outermost first. */
export type Path = ReadonlyArray<string>

export interface Race {
  /** Null within an activity. */
  readonly turn: Turn | null
  /** The number of finalizers that the workflow had when the race began. */
  readonly finalizers: number
  /**
   * True if a branch has an activity that a replay must see. An uninterruptible one acquires something, or registers its
   * compensation after the race. One in a loop may be retried by the next round.
   */
  mustReplay: boolean
}

const mark = Symbol("races")

export class Races {
  readonly open = new Map<string, Race>()
  /** The paths of the instances that have the getter. */
  private readonly paths = new WeakMap<Instance, Path>()
  /** The fibers that have looked a race up, and are about to copy their instance. */
  private readonly beginning = new WeakMap<object, Path>()

  pathOf(instance: Instance): Path {
    return this.paths.get(instance) ?? Reflect.get(instance, mark) ?? []
  }

  /** Call it on the fiber that begins the race. */
  begin(key: string, instance: Instance, turn: Turn | null): void {
    const { beginning } = this
    this.open.set(key, { turn, finalizers: countFinalizers(instance), mustReplay: false })
    const own = this.pathOf(instance)
    this.paths.set(instance, own)
    beginning.set(Fiber.getCurrent()!, [...own, key])
    const get = (): Path => {
      const fiber = Fiber.getCurrent() ?? this
      const path = beginning.get(fiber) ?? own
      beginning.delete(fiber)
      return path
    }
    Object.defineProperty(instance, mark, { configurable: true, enumerable: true, get })
  }

  noteReplay(path: Path): void {
    for (const race of path.flatMap((key) => this.open.get(key) ?? [])) race.mustReplay = true
  }

  end(key: string): Race | undefined {
    const race = this.open.get(key)
    this.open.delete(key)
    return race
  }
}
