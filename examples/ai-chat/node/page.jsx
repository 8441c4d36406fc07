import { Chat, useChat } from "@ai-sdk/react";
import { createDurableChatTransport } from "@durable-streams/aisdk-transport";
import { useEffect, useState } from "react";
import { createRoot } from "react-dom/client";

const id = new URLSearchParams(location.search).get("chat") ?? "lobby";
const api = `/api/chat/${encodeURIComponent(id)}`;
const transport = createDurableChatTransport({ api: "/api/chat", reconnectApi: `${api}/stream` });
const chat = new Chat({ id, transport: { ...transport, resumeStreamIsReplay: true } });

// All windows get the questions and the complete answers from here.
new EventSource(api).addEventListener("data", (event) => {
  const news = JSON.parse(event.data);
  const reading = chat.status === "submitted" || chat.status === "streaming";
  let messages = chat.messages;
  for (const item of news) {
    const at = messages.findIndex(({ id }) => id === (item.after ?? item.id));
    if (!item.run) messages = at < 0 ? [...messages, item] : messages.with(at, item);
    else if (!reading) messages = messages.slice(0, at + 1); // Regenerate replaces an answer
  }
  chat.messages = messages;
  if (news.at(-1).run && !reading) chat.resumeStream();
});

function Page() {
  const { messages, sendMessage, regenerate, resumeStream, status, error } = useChat({ chat });
  const [question, setQuestion] = useState("");
  const offline = error instanceof TypeError; // this is how fetch reports a broken connection
  const busy = offline || status === "submitted" || status === "streaming";

  // The page tries again: to ask, or to read the answer.
  useEffect(() => {
    if (!offline) return;
    const again = () => (messages.at(-1)?.role === "user" ? sendMessage() : resumeStream());
    const timer = setTimeout(again, 1000);
    return () => clearTimeout(timer);
  }, [error]);

  // The page scrolls along, unless the user has scrolled up.
  useEffect(() => {
    const { scrollHeight } = document.documentElement;
    if (scrollHeight - scrollY - innerHeight < 200) scrollTo(0, scrollHeight);
  }, [messages]);

  const ask = (event) => {
    event.preventDefault();
    sendMessage({ text: question });
    setQuestion("");
  };
  const stop = () => fetch(`${api}/stream`, { method: "DELETE" });

  return (
    <>
      <h1>Ask</h1>
      <ol id="talk" aria-label="Questions and answers">
        {messages.map(({ id, role, parts, metadata }) => (
          <li key={id} className={role === "user" ? "question" : "answer"} data-end={metadata?.end}>
            {parts.map((part) => part.type === "text" && part.text)}
          </li>
        ))}
      </ol>
      {busy && <button className="stop" onClick={stop}>Stop</button>}
      {!busy && messages.length > 0 && <button id="again" onClick={() => regenerate()}>Regenerate</button>}
      {error && !offline && <p role="alert">{error.message}</p>}
      <form id="ask" onSubmit={ask}>
        <input id="question" aria-label="Question" placeholder="Ask something" autoComplete="off" required autoFocus
          value={question} onChange={(event) => setQuestion(event.target.value)} />
        <button id="send" disabled={busy}>Ask</button>
      </form>
    </>
  );
}

createRoot(document.getElementById("root")).render(<Page />);
