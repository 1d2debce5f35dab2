/** The class of a failure detector is part of its type. */
import type * as Layer from "effect/Layer"
import type { Network } from "synod/network/Network"
import type { Detector } from "synod/protocols/failure-detector/Detector"
import type { Words } from "synod/protocols/failure-detector/Heartbeat"
import * as Heartbeat from "synod/protocols/failure-detector/Heartbeat"
import * as Omega from "synod/protocols/failure-detector/Omega"
import * as FailureDetector from "synod/services/FailureDetector"
import * as LeaderElection from "synod/services/LeaderElection"
import type { StartError } from "synod/services/ReplicatedStateMachine"
import { describe, expect, test } from "tstyche"

type Of<C extends "P" | "S" | "EventuallyP" | "EventuallyS" | "Completeness"> = Detector<C, Words>

describe("the class of a detector", () => {
  test("a stronger one does for a weaker one", () => {
    expect<Of<"P">>().type.toBeAssignableTo<Of<"S">>()
    expect<Of<"P">>().type.toBeAssignableTo<Of<"EventuallyP">>()
    expect<Of<"EventuallyP">>().type.toBeAssignableTo<Of<"EventuallyS">>()
    expect<Of<"S">>().type.toBeAssignableTo<Of<"EventuallyS">>()
    expect<Of<"EventuallyS">>().type.toBeAssignableTo<Of<"Completeness">>()
  })

  test("a weaker one never does for a stronger one", () => {
    expect<Of<"Completeness">>().type.not.toBeAssignableTo<Of<"EventuallyS">>()
    expect<Of<"EventuallyS">>().type.not.toBeAssignableTo<Of<"EventuallyP">>()
    expect<Of<"EventuallyP">>().type.not.toBeAssignableTo<Of<"P">>()
    expect<Of<"S">>().type.not.toBeAssignableTo<Of<"EventuallyP">>()
  })

  test("Omega takes an eventually perfect detector, and not a fixed timeout", () => {
    const config = { interval: 10, timeout: 30 }
    expect(Omega.omega).type.toBeCallableWith(Heartbeat.adaptive({ ...config, most: 100 }))
    expect(Omega.omega).type.toBeCallableWith(Heartbeat.synchronous({ ...config, delay: 5 }))
    expect(Omega.omega).type.not.toBeCallableWith(Heartbeat.timeout(config))
  })
})

describe("layers", () => {
  test("only the adaptive one provides what an election needs", () => {
    const options = { node: "a", nodes: ["a"] }
    expect(FailureDetector.layerAdaptive(options)).type.toBe<
      Layer.Layer<FailureDetector.FailureDetector | FailureDetector.EventuallyPerfect, StartError, Network>
    >()
    expect(FailureDetector.layerTimeout(options)).type.toBe<
      Layer.Layer<FailureDetector.FailureDetector, StartError, Network>
    >()
    expect(LeaderElection.layerOmega).type.toBe<
      Layer.Layer<LeaderElection.LeaderElection, never, FailureDetector.EventuallyPerfect>
    >()
  })
})
