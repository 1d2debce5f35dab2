import { dual } from "effect/Function"
import * as Schedule from "effect/Schedule"

export * from "../../../src/edition/effect/Schedule.js"

export const intersect = dual(2, (self, that) => Schedule.max([self, that]))
