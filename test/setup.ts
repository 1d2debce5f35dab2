/** Lets the assertions of vitest compare values of Effect by content, and scales the property tests. */
import { addEqualityTesters } from "@effect/vitest"
import * as FastCheck from "effect/FastCheck"
import { scaled } from "./scale.js"

addEqualityTesters()
FastCheck.configureGlobal({ numRuns: scaled(100) })
