/** In Effect 4 the caller of a concurrent operator starts the branches itself, so no order has to be kept. */
import type { Task } from "./Order.js"

export const isIndirect = (_run: () => void, _fiber: object): boolean => false

export class Coordinators {
  readonly add = (_caller: object | undefined, _fiber: object): boolean => false
  readonly hold = (_task: Task): boolean => false
  readonly release = (_fiber: object): Task | undefined => undefined
}
