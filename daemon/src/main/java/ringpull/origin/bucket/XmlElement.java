package ringpull.origin.bucket;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.Objects;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilder;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.Node;
import org.xml.sax.SAXException;
import org.xml.sax.helpers.DefaultHandler;

/** An element of a listing. */
public record XmlElement(Element element) {
    /** @throws IllegalArgumentException unless the document is well-formed, and has this root */
    public static XmlElement parse(byte[] document, String root) {
        try {
            DocumentBuilderFactory factory = DocumentBuilderFactory.newDefaultInstance();
            factory.setFeature("http://apache.org/xml/features/disallow-doctype-decl", true);
            DocumentBuilder parser = factory.newDocumentBuilder();
            parser.setErrorHandler(new DefaultHandler()); // the default prints each error
            Element top = parser.parse(new ByteArrayInputStream(document)).getDocumentElement();
            if (!top.getTagName().equals(root)) {
                throw new IllegalArgumentException("it has no " + root);
            }
            return new XmlElement(top);
        } catch (ParserConfigurationException | SAXException | IOException e) {
            throw new IllegalArgumentException("it is not XML", e);
        }
    }

    public Stream<XmlElement> children(String name) {
        return Stream.iterate(element.getFirstChild(), Objects::nonNull, Node::getNextSibling)
                .filter(node -> node instanceof Element && node.getNodeName().equals(name))
                .map(node -> new XmlElement((Element) node));
    }

    /** @throws IllegalArgumentException if it is missing */
    public XmlElement child(String name) {
        return children(name).findFirst().orElseThrow(() -> new IllegalArgumentException("it has no " + name));
    }

    /** The text of a child; empty if there is none. */
    public String text(String name) {
        return children(name)
                .findFirst()
                .map(child -> child.element.getTextContent())
                .orElse("");
    }
}
