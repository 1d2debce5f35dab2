/** What an owner makes of the crash markers that it inherits. The epochs are stubs, so that each history can be written down. */
import { Suspects } from "synod/durable/actors/internal/quarantine/Suspects"
import { suspectRow } from "synod/durable/actors/internal/rows/records"
import { hashed } from "synod/durable/actors/internal/rows/rowKeys"
import { describe, expect, it } from "vitest"

const key = `~suspect/${hashed("m")}`

/** A process, and the rows of one partition with the marker of the message m. */
const site = (marker = {}) => {
  const env = { settings: { lostAfter: 1_000 }, tasks: { now: () => 0, log: () => {}, warn: () => {} } }
  const suspects = new Suspects(env)
  const rows = new Map([["~clock", Uint8Array.of(0)]])
  const store = (counts) => rows.set(key, suspectRow.encode({ losses: 0, timeouts: 0, trustedUntil: 0, ...counts }))
  store(marker)
  const open = (number, isTakeover = false) => {
    const timers = []
    const epoch = {
      partition: 0,
      epoch: number,
      status: "serving",
      committed: 0,
      inheritance: { notes: new Map(rows), isTakeover, isUnclean: true },
      onClose: new Set(),
      run: () => undefined,
      fork: (_, onExit) => void timers.push(onExit),
      step: ({ onCommitted, writes = [] }) => {
        for (const { key, value } of writes) void (value === undefined ? rows.delete(key) : rows.set(key, value))
        onCommitted?.()
      }
    }
    suspects.open(epoch)
    const find = (name = "m") => suspects.find(epoch, () => name, false)
    return {
      find,
      admit: (name = "m") => suspects.admit(find(name), "step", name, () => {}),
      close: () => epoch.onClose.forEach((f) => f()),
      afterTenMinutes: timers[0],
      afterEightTimesLostAfter: timers[1]
    }
  }
  return {
    block: (millis) => env.tasks.now = () => millis,
    open,
    rows,
    store,
    losses: () => rows.has(key) ? suspectRow.decode(rows.get(key)).losses : "no marker"
  }
}

it("a damaged marker keeps its message a suspect, and does not close the partition", () => {
  const given = site()
  given.rows.set(key, Uint8Array.of(2, 255))
  expect(given.open(5, true).find()).toMatchObject({ status: "inherited", losses: 0 })
})

describe("the loss that a message has counted in advance", () => {
  const afterRunningAlone = (millis = 1_000) => {
    const given = site({ losses: 1 })
    const first = given.open(5)
    first.admit()
    given.block(millis)
    first.close()
    expect(given.losses()).toBe(2)
    return given
  }

  it("is taken back if the same process has the very next epoch", () => {
    const { losses, open } = afterRunningAlone()
    expect([open(6).find().losses, losses()]).toEqual([1, 1])
  })

  it("stays if another host has had the partition in between, and has died of the message too", () => {
    const { losses, open, store } = afterRunningAlone()
    store({ losses: 3 })
    expect([open(7, true).admit(), losses()]).toEqual(["quarantine", 3])
  })

  it.each([[2, 1], [3, 2]])("is taken back once if the process was not blocked: %i become %i", (stored, left) => {
    const { open, store } = afterRunningAlone(10)
    store({ losses: stored })
    expect(open(7, true).find().losses).toBe(left)
  })

  it("does not return after the message has outlasted its time alone", () => {
    const { losses, open, store } = afterRunningAlone()
    store({ losses: 0, timeouts: 1 })
    expect([open(6).find().losses, losses()]).toEqual([0, 0])
  })
})

describe("a marker that a handover has left", () => {
  const verdictAt = (epoch, isTakeover) => site({ trustedUntil: 7 }).open(epoch, isTakeover).admit()

  it("lets its message run beside others", () => expect(verdictAt(7, false)).toBe("run"))
  it("makes it run alone after a takeover", () => expect(verdictAt(7, true)).toBe("wait"))
  it("makes it run alone after so many epochs that one was a takeover", () => expect(verdictAt(8, false)).toBe("wait"))
})

describe("a marker whose message", () => {
  const after = (timer, marker, act?) => {
    const { losses, open } = site(marker)
    const epoch = open(5)
    act?.(epoch)
    epoch[timer]()
    return losses()
  }

  it("has not come is deleted soon", () => expect(after("afterEightTimesLostAfter", {})).toBe("no marker"))
  it("has come stays", () => expect(after("afterEightTimesLostAfter", {}, ({ find }) => find())).toBe(0))
  it("is quarantined stays", () => expect(after("afterEightTimesLostAfter", { losses: 3 })).toBe(3))
  it("is quarantined allows one more attempt after ten minutes", () =>
    expect(after("afterTenMinutes", { losses: 3 })).toBe(2))
  it("has done no harm for ten minutes is deleted", () => {
    expect(after("afterTenMinutes", { losses: 2 })).toBe("no marker")
    expect(after("afterTenMinutes", { losses: 3, trustedUntil: 5 })).toBe("no marker")
  })
})

describe("a message that waits for its turn alone", () => {
  const behindAnother = () => {
    const given = site()
    given.rows.set(`~suspect/${hashed("other")}`, given.rows.get(key))
    const epoch = given.open(5)
    epoch.admit("other")
    epoch.admit()
    return { ...given, epoch }
  }

  it("keeps its marker after ten minutes", () => {
    const { epoch, rows } = behindAnother()
    const other = epoch.find("other")
    other.status = "queued" // otherwise its end would let m begin
    epoch.afterTenMinutes()
    expect(rows.has(key)).toBe(true)
  })

  it("gets it when the epoch of the one that runs has ended", () => {
    const { losses, open } = site()
    const [first, second] = [open(5), open(9)]
    first.admit()
    second.admit()
    expect(second.find().status).toBe("queued")
    first.close()
    expect([second.find().status, losses()]).toEqual(["admitted", 1])
  })
})
