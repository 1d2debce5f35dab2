import { describe, expect, it } from "@effect/vitest"
import * as TerminationDetection from "synod/lab/catalogue/packs/TerminationDetection"
import { broken, judged } from "./scripts.js"

/** `t`: terminated; `d`: detected. */
const of = (...states: ReadonlyArray<string>) =>
  broken(judged(["", ...states], (now) =>
    TerminationDetection.claims({
      isTerminated: (at) => now(at).includes("t"),
      isDetected: (at) => now(at).includes("d")
    })))

describe("the pack of termination detection", () => {
  it("holds if the end of the computation is detected", () => {
    expect(of("t", "td")).toEqual({})
  })

  it("no false detection: violated if the computation continues", () => {
    expect(of("d", "td")).toEqual({ "no false detection": "violated in 1" })
  })

  it("quiescence is stable: violated if the computation starts again", () => {
    expect(of("t", "", "td")).toEqual({ "quiescence is stable": "violated in 2" })
  })

  it("termination is detected: violated if it never is", () => {
    expect(of("t")).toEqual({ "termination is detected": "violated in 1", "detection possible": "violated" })
  })

  it("detection possible: violated if the computation never ends", () => {
    expect(of("")).toEqual({ "detection possible": "violated" })
  })
})
