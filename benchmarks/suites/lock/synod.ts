/**
 * The locks of this package, called by a client process: a Put acquires (name, owner), and a Get of the owner releases.
 */
import type { Started } from "../../harness/Suite.js"
import { failure, start } from "../replicated/synod.js"
import type { Client } from "./Client.js"

export const connect = async (): Promise<Client> => {
  const { ask, stop } = await start(new URL("member.js", import.meta.url))
  return {
    lock: (caller, name, done) =>
      ask(
        (id) => ({ _tag: "Put", id, key: name, value: `caller-${caller}` }),
        (reply) => done(failure(reply), BigInt(reply.value ?? 0))
      ),
    unlock: (caller, done) =>
      ask((id) => ({ _tag: "Get", id, key: `caller-${caller}` }), (reply) => done(failure(reply))),
    stop
  }
}

/** One fiber in the process of a member calls `withLock`, as an application does. */
export const inMember = async (role: "leader" | "follower"): Promise<Started> => {
  const members = await start(new URL("member.js", import.meta.url))
  const ask = role === "leader" ? members.ask : members.askFollower
  return {
    run: (n) =>
      new Promise((resolve) => {
        const begun = performance.now()
        ask(
          (id) => ({ _tag: "Embedded", id, n, inFlight: 1, round: 0 }),
          ({ error, value }) =>
            resolve({ operations: n, checksum: value ?? error, wallSeconds: (performance.now() - begun) / 1_000 })
        )
      }),
    stop: members.stop
  }
}
