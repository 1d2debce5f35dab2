import { Protocol } from "synod"
import { Benchmark } from "synod/lab"
import { expect, it } from "vitest"

type Flood = Protocol.Types<{ state: Protocol.NodeContext; message: number; request: number; reply: number }>

it.each([0, 5])("a storm of messages with a delay of %i ms fails the run, and says so", async (delay) => {
  let received = 0
  const protocol = Protocol.make<Flood>({
    name: "flood",
    start: (self) => self,
    onRequest: (self, id, n, out) => {
      out.send(self.nodes.find((node) => node !== self.id)!, n)
      out.reply(id, n)
      return self
    },
    onMessage: (self, _from, n, out) => {
      if (++received > 40_000) return self // the test ends also without a bound
      for (const node of self.nodes) if (node !== self.id) out.send(node, n)
      return self
    }
  })
  const flood = Benchmark.make({ name: "flood", nodes: 9, protocol, request: (n) => n, check: () => true })
  await expect(flood.runPromise({ delay, load: { rate: 1 } })).rejects.toThrow("a storm of messages")
})
