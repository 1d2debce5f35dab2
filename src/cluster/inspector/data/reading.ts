/** Keeps the answer of a route current, with one request at a time. */
import { useEffect, useState } from "preact/hooks"
import type { Input, Name, Output } from "../../contract/actors/api.js"
import { messageOf } from "./api.js"
import { type Inspector, useInspector } from "./context.js"

/** After a failure, `value` is the last answer to the same query. */
export interface Reading<A> {
  readonly value?: A
  readonly error?: string
}

/** `subject` names what `request` asks for. `pauseAfter` gets the duration of the last request. */
export const useRepeated = <A>(
  { api, changes }: Pick<Inspector, "api" | "changes">,
  subject: string,
  request: (signal: AbortSignal) => Promise<A>,
  pauseAfter: (millis: number) => number
): Reading<A> => {
  const [reading, setReading] = useState<Reading<A> & { readonly subject?: string }>({})
  useEffect(() => {
    const ended = new AbortController()
    let timer: ReturnType<typeof setTimeout> | undefined
    const read = async () => {
      const began = performance.now()
      const next = await request(ended.signal)
        .then((value) => ({ value }), (error: unknown) => ({ error: messageOf(error) }))
      if (ended.signal.aborted) return
      setReading((last) => ({ ..."error" in next && last.subject === subject ? last : {}, ...next, subject }))
      timer = setTimeout(whenVisible, pauseAfter(performance.now() - began))
    }
    // a forgotten tab puts no load on the store
    const whenVisible = () =>
      document.hidden
        ? document.addEventListener("visibilitychange", read, { once: true, signal: ended.signal })
        : read()
    void read()
    return () => {
      ended.abort()
      clearTimeout(timer)
    }
  }, [api, changes, subject])
  return reading.subject === subject ? reading : {}
}

export const usePolling = <K extends Name>(
  inspector: Pick<Inspector, "api" | "changes">,
  route: K,
  query: Input<K>,
  pauseMillis: number
): Reading<Output<K>> => {
  const request = (signal: AbortSignal) => inspector.api.read(route, query, signal)
  return useRepeated(inspector, JSON.stringify([route, query]), request, () => pauseMillis)
}

export const useReading = <K extends Name>(route: K, query: Input<K>, pauseMillis = 5_000) =>
  usePolling(useInspector(), route, query, pauseMillis)
