/** An error that a function of the model threw, with the name of the function. */
import { Refusal } from "../Refusal.js"

export class Thrown extends Error {
  constructor(readonly place: string, override readonly cause: unknown) {
    super(`${place} threw: ${String(cause)}`)
  }
}

/** Runs a function of the model, and adds its name to what it throws. */
export const guarded = <A>(place: () => string, run: () => A): A => {
  try {
    return run()
  } catch (error) {
    throw error instanceof Thrown || error instanceof Refusal ? error : new Thrown(place(), error)
  }
}
