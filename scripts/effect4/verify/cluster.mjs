// Three processes of both editions share one cluster over TCP. Each is killed, and starts again in the other edition.
import assert from "node:assert/strict"
import { copyFileSync, mkdirSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { freePorts, kill, start, until } from "./processes.mjs"

const names = ["a", "b", "c"]
const accounts = ["ann", "bob", "cid"]

/** Starts, kills and asks the processes. */
const clusterOf = async (applications, folder) => {
  mkdirSync(folder)
  for (const application of Object.values(applications)) {
    copyFileSync(new URL("member.mjs", import.meta.url), join(application, "member.mjs"))
  }
  const ports = await freePorts(names.length)
  const peers = Object.fromEntries(names.map((name, at) => [name, { host: "127.0.0.1", port: ports[at] }]))
  const members = new Map()
  let requests = 0
  const attempt = async (member, request) => {
    const id = ++requests
    member.child.stdin.write(`${JSON.stringify([id, ...request])}\n`)
    const line = new RegExp(`^answer ${id} (.*)\n`, "m")
    const answer = JSON.parse(
      (await until(request.join(" "), [...members.values()], () => line.exec(member.stdout)))[1]
    )
    return answer.error === undefined && answer
  }
  return {
    members,
    start: (name, major) => {
      const args = [join(applications[major], "member.mjs"), name, JSON.stringify(peers)]
      members.set(name, Object.assign(start(process.execPath, args, folder), { major }))
    },
    kill: async (name) => {
      await kill(members.get(name))
      members.delete(name)
    },
    /** Repeats a request that fails. Every request is safe to repeat. */
    ask: async (name, ...request) =>
      (await until(request.join(" "), [...members.values()], () => attempt(members.get(name), request))).value
  }
}

export const mixedCluster = async (applications, folder) => {
  const cluster = await clusterOf(applications, folder)
  const expected = { entries: 0, balance: 0, token: -1n }

  const put = (name, count) => cluster.ask(name, "put", expected.entries, expected.entries += count)

  /** Compares the ledger of a process with all acknowledged commands. Returns how many the process has applied. */
  const audit = async (name) => {
    const { applied, entries, isEffect4 } = await cluster.ask(name, "read")
    assert.equal(isEffect4, cluster.members.get(name).major === 4)
    const all = Array.from({ length: expected.entries }, (_, n) => [n, n, n, n])
    assert.deepEqual(entries.toSorted(([a], [b]) => a - b), all)
    return applied
  }

  /** Each running process uses the ledger, the durable actors and the lock. */
  const work = async () => {
    for (const name of cluster.members.keys()) {
      await audit(name)
      await put(name, 2)
      expected.balance++
      for (const id of accounts) {
        assert.equal(await cluster.ask(name, "deposit", id, `order ${expected.balance}`), expected.balance)
      }
      const token = BigInt(await cluster.ask(name, "token"))
      assert.ok(token > expected.token, `the token ${token} follows ${expected.token}`)
      expected.token = token
    }
  }

  /** Replaces a process by the other edition, after it has missed some commands. */
  const swap = async (name, missed, meanwhile = () => {}) => {
    const { major } = cluster.members.get(name)
    await cluster.kill(name)
    await meanwhile()

    await put(names.find((other) => other !== name), missed)
    cluster.start(name, major === 3 ? 4 : 3)
    const applied = await audit(name)
    await work()
    return applied
  }

  const restartAll = async () => {
    const running = [...cluster.members]
    await Promise.all(running.map(([name]) => cluster.kill(name)))
    for (const [name, { major }] of running) cluster.start(name, major)
  }

  /**
   * The other two processes have the same edition, so the sender of the snapshot is known. They restart, because a
   * leader may keep its log for a member whose position it knows.
   */
  const swapWithSnapshot = async (name) => {
    const missed = 2 * expected.entries + 150
    const applied = await swap(name, missed, restartAll)
    assert.ok(applied < missed, `${name} received no snapshot: it missed ${missed} commands, and applied ${applied}`)
  }

  for (const name of names) cluster.start(name, 3)
  await put("a", 50) // no log begins with its first entry any more
  await work()
  await swapWithSnapshot("a") // from Effect 3 to Effect 4
  await swap("b", 2)
  await swap("c", 2)
  await swapWithSnapshot("a") // from Effect 4 to Effect 3

  // all crash at once, and each folder is opened by the other edition
  await Promise.all(names.map(cluster.kill))
  for (const name of names) cluster.start(name, name === "a" ? 4 : 3)
  await work()
  return `${expected.entries} commands, ${expected.balance} deposits to each account`
}
