/** A local server with the streaming protocol of OpenAI's Chat Completions. The test decides how each answer ends. */
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { onTestFinished } from "vitest"

interface Request {
  readonly model: string
  readonly messages: ReadonlyArray<unknown>
  readonly tools: ReadonlyArray<unknown>
}

/** One request to the model. It writes a word every 40 ms, and each word has the number of the attempt. */
export class Attempt {
  text = ""
  isOpen = true
  private readonly pace: NodeJS.Timeout

  constructor(readonly number: number, readonly request: Request, private readonly response: ServerResponse) {
    let words = 0
    this.pace = setInterval(() => {
      if (words < 800) this.write(`${number}.${words++} `)
    }, 40)
    response.writeHead(200, { "content-type": "text/event-stream" }).on("close", () => {
      clearInterval(this.pace)
      this.isOpen = false
    })
  }

  /** What this provider adds to a tool call, and wants back with it. */
  get signature() {
    return { google: { thought_signature: `signed-${this.number}` } }
  }

  write(content: string) {
    this.text += content
    this.send({ content })
  }

  finish(reason = "stop") {
    this.send({}, reason)
    this.end("data: [DONE]\n\n")
  }

  /** Providers send the arguments in pieces. */
  call(name: string, parameters: object) {
    const text = JSON.stringify(parameters)
    const call = { id: `call-${this.number}`, type: "function", extra_content: this.signature }
    this.send({ tool_calls: [{ index: 0, ...call, function: { name, arguments: "" } }] })
    for (const piece of text.match(/.{1,9}/g)!) {
      this.send({ tool_calls: [{ index: 0, function: { arguments: piece } }] })
    }
    this.finish("tool_calls")
  }

  /** Ends the response in good order, whether the answer is finished or not. */
  end(last = "") {
    clearInterval(this.pace)
    this.response.end(last)
  }

  breakOff() {
    this.response.destroy()
  }

  private send(delta: object, reason: string | null = null) {
    const choices = [{ index: 0, delta, finish_reason: reason }]
    const chunk = { id: `chat-${this.number}`, object: "chat.completion.chunk", created: 1, model: "local", choices }
    this.response.write(`data: ${JSON.stringify(chunk)}\n\n`)
  }
}

export const startProvider = async () => {
  const provider = { attempts: [] as Array<Attempt>, isDown: false, refusals: 0 }
  const server = createServer(async (request, response) => {
    const body = await json(request) as Request
    if (request.url !== "/v1/chat/completions" || request.headers.authorization !== "Bearer test-key") {
      response.writeHead(401).end()
    } else if (provider.isDown) {
      provider.refusals++
      response.writeHead(500).end(JSON.stringify({ error: { message: "a secret detail", type: "server_error" } }))
    } else {
      provider.attempts.push(new Attempt(provider.attempts.length, body, response))
    }
  }).listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => server.close().closeAllConnections())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`
  return Object.assign(provider, { settings: { MODEL: "local", MODEL_URL: url, MODEL_KEY: "test-key" } })
}
