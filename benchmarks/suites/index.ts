import type { Suite } from "../harness/Suite.js"
import { actor } from "./actor/index.js"
import { baseline } from "./baseline/index.js"
import { byzantine } from "./byzantine/index.js"
import { checker } from "./checker/index.js"
import { cluster } from "./cluster/index.js"
import { commit } from "./commit/index.js"
import { detector } from "./detector/index.js"
import { durable } from "./durable/index.js"
import { gateway } from "./gateway/index.js"
import { graph } from "./graph/index.js"
import { lock } from "./lock/index.js"
import { log } from "./log/index.js"
import { replicated } from "./replicated/index.js"
import { runtime } from "./runtime/index.js"
import { scaling } from "./scaling/index.js"
import { sharedLock } from "./shared-lock/index.js"
import { sharedLog } from "./shared-log/index.js"
import { sort } from "./sort/index.js"
import { state } from "./state/index.js"
import { tcp } from "./tcp/index.js"

/** In the order in which `synod bench` runs them. */
export const suites: ReadonlyArray<Suite> = [
  actor,
  durable,
  gateway,
  tcp,
  log,
  replicated,
  state,
  byzantine,
  detector,
  lock,
  commit,
  sharedLog,
  sharedLock,
  cluster,
  sort,
  graph,
  checker,
  runtime,
  scaling,
  baseline
]
