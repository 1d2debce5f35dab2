/** The boxes and labels of all views. */
import type { ComponentChildren as Children } from "preact"
import type { Reading } from "../data/reading.js"

type Tone = "good" | "warn" | "bad" | "busy" | "neutral"

export const Brand = () => (
  <span class="brand">
    <svg viewBox="0 0 24 24" aria-hidden="true">
      <circle cx="12" cy="12" r="9" fill="none" stroke-width="5" pathLength="25" stroke-dasharray="4 1" />
    </svg>
    Synod
  </span>
)

export const Heading = ({ children, text, title }: { title: Children; text: Children; children?: Children }) => (
  <header class="heading">
    <div>
      <h1>{title}</h1>
      <p class="quiet">{text}</p>
    </div>
    {children}
  </header>
)

export const Card = ({ aside, children, title }: { title?: string; aside?: Children; children: Children }) => (
  <section class="card" aria-label={title}>
    {title && (
      <header>
        <h2>{title}</h2>
        <span class="quiet">{aside}</span>
      </header>
    )}
    {children}
  </section>
)

export const Badge = ({ children, title, tone = "neutral" }: { tone?: Tone; title?: string; children: Children }) => (
  <span class={`badge ${tone}`} title={title}>{children}</span>
)

export const Notice = (props: { tone: Tone; title?: string; action?: Children; children: Children }) => (
  <div class={`notice ${props.tone}`} role={props.tone === "bad" ? "alert" : undefined}>
    <p>{props.title && <strong>{props.title}</strong>} {props.children}</p>
    {props.action}
  </div>
)

export const Empty = ({ children, title }: { title: string; children?: Children }) => (
  <div class="empty">
    <strong>{title}</strong>
    <p>{children}</p>
  </div>
)

/** Shows the last answer, and the failure of the last request. */
export const Loaded = <A extends object>(
  { children, reading: { error, value } }: { reading: Reading<A>; children: (value: A) => Children }
) => (
  <>
    {error && !value && <Notice tone="bad" title="Not available">{error}</Notice>}
    {error && value && (
      <div class="outdated">
        <Notice tone="bad" title="Not current">{error}</Notice>
      </div>
    )}
    {value ? children(value) : !error && <Empty title="Loading…" />}
  </>
)
